// Readers that fill batches give the same records, errors, warnings and positions as the careful ones.
#include <numeric>
#include <random>

#include "runtime/sources/text/line_reader.hpp"
#include "tests/fuzz/batch_reading.hpp"
#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing::batches {

struct Mixed {
  std::string text;
  std::int64_t whole = 0;
  double real = 0;
  std::chrono::sys_time<std::chrono::milliseconds> time;
  std::optional<std::int32_t> small;
  std::optional<float> ratio;
  std::optional<std::chrono::sys_days> day;
  std::optional<std::string> note;
};

struct Texts {
  std::string text;
  std::string note;
};

struct Noted {
  std::optional<std::string> note;
  int id = 0;
};

struct Preset {
  std::optional<std::string> note = "none";
  int id = 0;
};

template <class T>
detail::FileSetup csv_of(const FromCsvOptions& options = {}) {
  return detail::csv_setup("input", detail::csv_members_of<T, true>(), {}, options, &detail::renew_element<T>);
}

// Makes mostly ordinary files. --gtest_shuffle chooses other ones.
class Batches : public FormatsCase {
 protected:
  bool one_in(unsigned n) { return random() % n == 0; }
  std::string any(std::initializer_list<const char*> all) { return all.begin()[random() % all.size()]; }

  // Each # becomes a digit, each % a digit up to 2, and each * up to nine digits.
  std::string like(std::initializer_list<const char*> patterns) {
    std::string text;
    for (const char c : any(patterns)) {
      for (auto count = c == '*' ? random() % 10 : 1; count > 0; --count)
        text += c == '#' || c == '*' || c == '%' ? static_cast<char>('0' + random() % (c == '%' ? 3 : 10)) : c;
    }
    return text;
  }

  std::string value_of(char kind) {
    if (one_in(60))
      return like({"",
                   " ",
                   "-",
                   ".",
                   "NA",
                   "-0",
                   "#.###",
                   "#,#",
                   "#.",
                   "#e##",
                   "***",
                   "$#",
                   "inf",
                   "text",
                   "'=#",
                   "=\"#\"",
                   "17########",
                   "%#/0#/2026",
                   "%###-%#-##",
                   "2026-03-29 %#:##:##",
                   "2026-03-04T10:20:30+01:00"});
    if (kind == 'i') return like({"#", "-#*", "#**"});
    if (kind == 's') return like({"", "#*", "-##"});
    if (kind == 'r') return like({"#.#", "-##.##", "*.#*", "#*"});
    if (kind == 'd')
      return like({"20##-0#-2#", "19##-1%-1# %%:5#:0#", "2###-1%-2#T1#:%#:%#.#*Z", "202#-1%-1#T0#:00:00Z"});
    return like({"a", "tea*", "green tea ***", "/a/*", "caf\u00E9", "a,b;c", "5\" *", ""});
  }

  std::string damaged(std::string line) {
    if (!one_in(6)) return line;
    return line.replace(
        one_in(4) ? 0 : random() % (line.size() + 1), random() % 2,
        any({"", "\"", "\"\"", ",", ";", "\t", " ", "\n", "\r", "\\", "# ", "// ", "'", "\x1A", "\uFEFF", ":", "."}));
  }

  std::string csv_file(std::string header, std::string_view kinds, char quote) {
    const char separator = any({",", ",", ";", "\t"})[0];
    const std::string end = any({"\n", "\n", "\r\n", "\r"});
    std::ranges::replace(header, ',', separator);
    std::string text = header + end;
    for (int row = 0; row < 60; ++row) {
      std::string line;
      for (const char kind : kinds) {
        const std::string value = value_of(kind);
        const bool is_quoted = one_in(4) || value.find_first_of({quote, separator}) != std::string::npos;
        line.append(is_quoted ? 1 : 0, quote);
        for (const char c : value) line.append(c == quote ? 2 : 1, c);
        line.append(is_quoted ? 1 : 0, quote) += separator;
      }
      line.pop_back();
      text += (one_in(80) ? header : damaged(line)) + end;
    }
    return text;
  }

  FromCsvOptions csv_options() {
    FromCsvOptions options;
    if (one_in(8)) options.header = false;
    if (one_in(4)) options.decimal = any({".", ","})[0];
    if (one_in(2)) options.time_unit = one_in(2) ? 1ms : 1s;
    if (one_in(8)) options.time_zone = "Europe/Berlin";
    if (one_in(8)) options.guard_formulas = false;
    if (one_in(8)) options.max_record_bytes = 80;
    if (one_in(4)) options.quote = any({"'", "\"", "", "."})[0];
    if (one_in(8)) options.escape = '\\';
    if (one_in(8)) options.comment = 'a';
    if (one_in(8)) options.null_marks = {"a", "7"};
    if (one_in(4)) options.further_headers = one_in(2);
    return options;
  }

  std::size_t piece_bytes() { return one_in(2) ? 1 << 20 : 20 + random() % 500; }

  template <class T>
  void compare_csv(const std::string& header, std::string_view kinds) {
    for (int round = 0; round < 60; ++round) {
      const FromCsvOptions options = csv_options();
      const std::string text = csv_file(header, kinds, std::max(options.quote.value_or('"'), '"'));
      ASSERT_EQ(fuzz::difference_of_readers<T>([&] { return csv_of<T>(options); }, text, piece_bytes()), "") << text;
    }
  }

  void write_orders(int count) {
    std::string text = "id,item,unit_price\r\n";
    for (int id = 0; id < count; ++id) text += std::to_string(id) + ",\"a, \"\"b\"\"\",\"1.5\"\r\n";
    folder.write("file", text);
  }

  std::mt19937 random{
      static_cast<unsigned>(GTEST_FLAG_GET(shuffle) ? ::testing::UnitTest::GetInstance()->random_seed() : 1)};
};

TEST_F(Batches, ReadRandomCsvLikeTheCarefulReader) {
  compare_csv<Mixed>("text,whole,real,time,small,ratio,day,note", "tirdsrdt");
  compare_csv<Mixed>("time,other,real,text,whole", "dtrti");
  compare_csv<Texts>("text,note", "tt");
  compare_csv<Noted>("id", "s");
}

TEST_F(Batches, ReadRandomLinesAndJsonLikeTheCarefulReader) {
  std::string text;
  for (int row = 0; row < 2500; ++row) {
    const std::string time =
        one_in(2) ? '"' + value_of('d') + '"' : like({row < 2400 ? "17###########" : "17########"});
    text += damaged(like({R"({"text":"***","whole":1*,"real":#.#,"time":)"}) + time + any({"}", R"(,"note":"a"})"})) +
            any({"\n", "\r\n"});
  }
  const auto json = [] {
    return detail::jsonl_setup("input", &detail::shape_of<Mixed, detail::ShapeUse::kRead>,
                               {.time_unit = 1ms, .max_record_bytes = 110});
  };
  EXPECT_EQ(fuzz::difference_of_readers<Mixed>(json, text, 3000), "");
  for (const auto& delimiter : {std::optional<std::string>(), std::optional<std::string>("\n")}) {
    const auto parser = [&] {
      return std::make_unique<detail::LineReader>(detail::LineFormat{"lines", delimiter, 100});
    };
    EXPECT_EQ(fuzz::difference_of_readers<std::string>(
                  [&] {
                    return detail::FileSetup{"lines", "input", parser};
                  },
                  text, 3000),
              "");
  }
}

TEST_F(Batches, TakeQuotedCells) {
  write_orders(500);
  for (const auto scan : {detail::CsvScan::kVector, detail::CsvScan::kPortable})
    EXPECT_EQ(fuzz::trace_reading<Order>(csv_of<Order>(), content(), 1 << 20, scan).batched, 499U);
}

// Other readers have failed at these: rust-works/succinctly#149, dataplat/dbatools.library#47, apache/arrow#51368 and
// melihbirim/csvql#94.
TEST_F(Batches, ReadQuotesAndLineEndsAtEachPositionOfAVectorOrChunk) {
  for (const char* const cell : {"\"x,y\"", "\"x\"\"y\"", "\"x\r\ny\"", "it is \"cool", "\"x\"y"}) {
    for (std::size_t size = 50; size < 68; ++size) {
      const std::string text = "text,note\r\na,b\r\n" + std::string(size, 'a') + "," + cell + "\r\nc,\"d\"\r\nbad\r\n";
      for (const std::size_t piece : {80U, 1000U})
        ASSERT_EQ(fuzz::difference_of_readers<Texts>([] { return csv_of<Texts>(); }, text, piece), "") << text;
    }
  }
}

TEST_F(Batches, LoseAndRepeatNoRowIfTheSourceStopsOrAFunctionThrows) {
  write_orders(1000);
  std::vector<int> all(1000);
  std::iota(all.begin(), all.end(), 0);
  for (const std::string& input : {path, path + "*"}) {
    const auto source = from_csv<Order>(input, {.loop = loop});
    std::vector<int> ids;
    source
        .sink([&](const Order& order) {
          ids.push_back(order.id);
          if (order.id % 100 == 99) source.stop();
          if (order.id % 7 == 0) throw Error("no");
        })
        .on_error(ErrorPolicy::skip());
    for (std::size_t wanted = 100; wanted <= all.size(); wanted += 100) {
      source.start();
      source.drain();
      ASSERT_EQ(ids.size(), wanted);
    }
    EXPECT_EQ(ids, all);
  }
}

TEST_F(Batches, LeaveNoEarlierValueInAMemberThatLosesItsColumn) {
  EXPECT_THAT(csv<Noted>("note,id,x\na,1,\nb,2,\nc,3,\nid,x,y\n4,,\n5,,\n"),
              ElementsAre(R"({"note":"a","id":1})", R"({"note":"b","id":2})", R"({"note":"c","id":3})",
                          R"({"note":null,"id":4})", R"({"note":null,"id":5})"));
}

TEST_F(Batches, GiveItsOwnDefaultToAMemberThatLosesItsColumn) {
  for (const char* const rest : {"id,x,y\n2,,\n3,,\n", "id,x\n2,\n3,\n", "note,id,x\nid,x\n2,\n3,\n"}) {
    EXPECT_THAT(csv<Preset>(std::string("note,id,x\na,1,\n") + rest),
                ElementsAre(R"({"note":"a","id":1})", R"({"note":"none","id":2})", R"({"note":"none","id":3})"))
        << rest;
  }
}

}  // namespace penstock::testing::batches
