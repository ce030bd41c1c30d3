// Each pair of a member and a column type, with the code of the sink and the source, but without streams.
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <vector>

#include "penstock/decimal.hpp"
#include "penstock/formats/json.hpp"
#include "runtime/connectors/postgres/row_writer.hpp"
#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests::values {
namespace {

enum class Status : std::uint8_t { kOpen, kPartlyPaid, kLost };
struct Lap {
  std::optional<std::string> who;
  std::chrono::milliseconds took;
};
template <class T>
struct One {
  T v;
};

struct Member {
  const detail::Shape& for_reading;
  const detail::Shape& for_writing;
  void* row;
};
template <class T>
Member member_of() {
  static One<T> row;
  return {detail::shape_of<One<T>, detail::ShapeUse::kRead>(),
          detail::shape_of<One<T>, detail::ShapeUse::kWriteNames>(), &row};
}

template <class T>
std::pair<Member, Member> alone_and_in_list() {
  return {member_of<T>(), member_of<std::vector<T>>()};
}

// "long[]" is a list.
Member member_named(const std::string& name) {
  using namespace std::chrono;
  static const std::map<std::string, std::pair<Member, Member>> kMembers{
      {"bool", alone_and_in_list<bool>()},
      {"char", alone_and_in_list<char>()},
      {"long", alone_and_in_list<long>()},
      {"float", alone_and_in_list<float>()},
      {"double", alone_and_in_list<double>()},
      {"decimal", alone_and_in_list<Decimal<2>>()},
      {"string", alone_and_in_list<std::optional<std::string>>()},
      {"enum", alone_and_in_list<Status>()},
      {"ms", alone_and_in_list<milliseconds>()},
      {"seconds", alone_and_in_list<duration<double>>()},
      {"time", alone_and_in_list<sys_time<microseconds>>()},
      {"day", alone_and_in_list<year_month_day>()},
      {"struct", alone_and_in_list<Lap>()},
      {"map", alone_and_in_list<std::map<std::string, std::string>>()},
      {"array", alone_and_in_list<std::array<long, 2>>()}};
  const auto& both = kMembers.at(name.substr(0, name.find('[')));
  return name.ends_with("[]") ? both.second : both.first;
}

std::vector<std::vector<std::string>> lines_of(const std::string& file) {
  std::ifstream in(POSTGRES_SAMPLES "/../" + file);
  std::vector<std::vector<std::string>> lines;
  for (std::string line; std::getline(in, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    std::istringstream cells(line);
    lines.emplace_back();
    for (std::string cell; std::getline(cells >> std::ws, cell, '|');)
      lines.back().push_back(cell.substr(0, cell.find_last_not_of(' ') + 1));
  }
  return lines;
}

struct PostgresValues : PostgresCase {
  PostgresValues() {
    session(
        R"(create type status as enum ('open', 'partly paid'); create type lap as (took interval, extra int, who text);
               create domain blob as bytea; create domain cents as numeric(10, 2); create domain price as cents;
               create domain numbers as bigint[]; create extension hstore; set timezone = 'UTC')");
    writing.begin("set timezone = 'Asia/Kolkata'; set datestyle = 'SQL, DMY'; set intervalstyle = sql_standard");
    reading.begin("set timezone = 'Europe/Amsterdam'");
  }

  void make_table(const std::string& type) { session("drop table if exists t; create table t (v " + type + ")"); }

  static std::string json_of(const Member& member) {
    std::string json;
    detail::write_json(member.for_reading.members()[0].shape(), member.row, json);
    return json;
  }

  // These two return "unfit" for a refusal at the start, and "fails" for one of the row.
  std::string write(const Member& member, const std::string& json, const std::vector<std::string>& key = {}) {
    detail::read_json("{\"v\":" + json + "}", member.for_reading, member.row, nullptr);
    std::optional<postgres::Table> table;
    postgres::Conversions conversions(writing);
    try {
      table.emplace(writing, conversions, detail::PostgresTarget{{"sink", db}, "t", key, {}}, member.for_writing);
    } catch (const Error& error) {
      EXPECT_THAT(error.what(), HasSubstr("does not fit"));
      return "unfit";
    }
    detail::Shipment shipment;
    postgres::RowWriter writer(writing, *table, {}, {static_cast<const char*>(member.row), 1, 0}, shipment);
    writing.run("begin; delete from t");
    const bool fails = writer.attempt(writer.remaining()) || !shipment.is_accepted();
    writing.run("commit");
    return fails ? "fails" : session("select v from t");
  }

  std::string read(const Member& member) {
    postgres::Field field{member.for_reading.members().data(), 0};
    std::string select;
    try {
      select = postgres::Conversions(reading).for_reading(field, PQftype(reading.ask("table t").get(), 0), "v", "v");
      postgres::read_value(field, postgres::cell_of(reading.ask("select " + select + " from t"), 0, 0), member.row);
    } catch (const Error&) {
      return select.empty() ? "unfit" : "fails";
    }
    return json_of(member);
  }

  // matrix.txt explains the letters.
  char round_trip(const Member& member, const std::string& json, const std::string& literal) {
    log.text.clear();
    const std::string stored = write(member, json);
    const std::string before = json_of(member);
    if (stored == "fails") return 'x';
    if (stored == "unfit") {
      session("delete from t; insert into t values (" + literal + ")");
      return read(member) == "unfit" ? '.' : 'r';
    }
    const std::string after = read(member);
    if (after == "unfit") return 'w';
    if (!log.text.empty()) return '~';
    if (after == "fails") return 'x';
    if (after == before) return '=';
    return write(member, after) == stored ? 's' : '!';
  }

  const Session session{db};
  postgres::Connection writing{{"sink", db}, [] { return false; }};
  postgres::Connection reading{{"source", db}, [] { return false; }};
};

TEST_F(PostgresValues, MakeTheRoundTripOrAreRefusedInEachPairOfTypes) {
  const std::vector<std::pair<std::string, std::string>> samples{{"bool", "true"},
                                                                 {"char", R"("1")"},
                                                                 {"long", "1"},
                                                                 {"float", "0.1"},
                                                                 {"double", "100000"},
                                                                 {"string", ""},
                                                                 {"enum", "1"},
                                                                 {"ms", "1500"},
                                                                 {"time", R"("2026-03-04T23:30:00.25Z")"},
                                                                 {"day", R"("2026-03-04")"},
                                                                 {"struct", R"({"who":"a\"\\, (b","took":-1})"},
                                                                 {"map", R"({"who":"b"})"},
                                                                 {"array", "[1,2]"}};
  const auto lines = lines_of("matrix.txt");
  ASSERT_GT(lines.size(), 20);
  for (const auto& line : lines) {
    const std::string& type = line.at(0);
    const std::string literal = "'" + line.at(1) + "'::" + type;
    std::string found;
    for (const bool is_list : {false, true}) {
      make_table(is_list ? type + "[]" : type);
      found += is_list ? " " : "";
      for (const auto& [name, sample] : samples) {
        const std::string json = sample.empty() ? to_json(line.at(1)) : sample;
        found += is_list ? round_trip(member_named(name + "[]"), "[" + json + "]", "array[" + literal + "]")
                         : round_trip(member_named(name), json, literal);
      }
    }
    EXPECT_EQ(found, line.at(2)) << type;
  }
}

TEST_F(PostgresValues, KeepTheirMeaningOrCauseAMessage) {
  const auto lines = lines_of("values.txt");
  ASSERT_GT(lines.size(), 20);
  for (const auto& line : lines) {
    SCOPED_TRACE(::testing::PrintToString(line));
    const Member member = member_named(line.at(0));
    make_table(line.at(1) + " unique");
    log.text.clear();
    if (line.at(2) == "-") {
      session("insert into t values ('" + line.at(3) + "')");
    } else {
      EXPECT_EQ(write(member, line.at(2)), line.at(3));
      EXPECT_EQ(write(member, line.at(2), {"v"}), line.at(3));
    }
    if (line.at(3) == "fails" || line.at(3) == "unfit") continue;
    EXPECT_EQ(read(member), line.at(4) == "same" ? line.at(2) : line.at(4));
    EXPECT_EQ(log.text.find("has been rounded") != std::string::npos, line.back() == "warns") << log.text;
  }
}

}  // namespace
}  // namespace penstock::postgres_tests::values
