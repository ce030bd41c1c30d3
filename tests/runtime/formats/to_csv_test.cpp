#include <bit>
#include <charconv>
#include <cmath>
#include <random>

#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

class ToCsv : public FormatsCase {
 protected:
  template <class T, class Sink>
  void write(const std::vector<T>& all, const Sink& sink) {
    const Stream<T> source;
    source.pipe(sink);
    for (const T& each : all) source.emit(each);
    source.close();
  }
};

TEST_F(ToCsv, KeepsTextAsText) {
  const std::vector<Order> orders{
      {-1, "=1+2", -0.5}, {2, "@a", {}}, {3, " +x", 1e30}, {4, "a;=b\n\"c\"", 1}, {5, "it's", 2}};
  write(orders, to_csv(path));
  EXPECT_EQ(content(),
            "id,item,unit_price\n-1,\"'=1+2\",-0.5\n2,\"'@a\",\n3,\"' +x\",1e+30\n4,\"a;=b\n\"\"c\"\"\",1\n5,it's,2\n");
  write<Order>({orders[0]}, to_csv(path, {.truncate = true, .header = false, .guard_formulas = false}));
  EXPECT_EQ(content(), "-1,=1+2,-0.5\n");
}

TEST_F(ToCsv, GuardsNoTelephoneNumberAndReadsItBack) {
  write<Order>({{1, "+43 664 1234567", {}}, {2, "+43-664", {}}, {3, "'+43 664", {}}, {4, "+1 A1", {}}}, to_csv(path));
  EXPECT_EQ(content(),
            "id,item,unit_price\n1,\"+43 664 1234567\",\n2,\"'+43-664\",\n3,\"''+43 664\",\n4,\"'+1 A1\",\n");
  csv<Order>(content() + "5,'+43 664,\n");
  EXPECT_THAT(records, ElementsAre(HasSubstr(R"("+43 664 1234567")"), HasSubstr(R"("+43-664")"),
                                   HasSubstr(R"("'+43 664")"), HasSubstr(R"("+1 A1")"), HasSubstr(R"("+43 664")")));
}

struct OnlyMean {
  double value;
};

TEST_F(ToCsv, WritesNoAmbiguousFractionIntoASingleColumn) {
  write<OnlyMean>({{12.345}}, to_csv(path));
  EXPECT_EQ(content(), "value\n12.3450\n");
  csv<OnlyMean>(content());
  EXPECT_THAT(records, ElementsAre(R"({"value":12.345})"));
}

TEST_F(ToCsv, WritesLocalTimesWithTheirOffsetsSoThatTheyAreReadBack) {
  using namespace std::chrono_literals;
  using std::chrono::sys_days;
  struct Visit {
    std::chrono::sys_seconds time;
    std::optional<std::chrono::sys_time<std::chrono::milliseconds>> left;
    sys_days day;
  };
  // The clocks of New York show 01:30 twice on 1 November. In 1850, their offset had seconds.
  const sys_days day = 2026y / 11 / 1;
  const std::vector<Visit> visits{{day + 5h + 30min, day + 6h + 30min + 5ms, day}, {sys_days(1850y / 1 / 1), {}, day}};
  write(visits, to_csv(path));
  EXPECT_THAT(content(), HasSubstr("2026-11-01T05:30:00Z,"));
  const Cells in_utc = csv<Visit>(content());
  write(visits, to_csv(path, {.truncate = true, .time_zone = "America/New_York"}));
  EXPECT_EQ(content(),
            "time,left,day\n2026-11-01T01:30:00-04:00,2026-11-01T01:30:00.005-05:00,2026-11-01\n"
            "1849-12-31T19:04:00-04:56,,2026-11-01\n");
  EXPECT_EQ(csv<Visit>(content()), in_utc);
  write(visits, to_csv(path, {.truncate = true, .separator = ';', .time_zone = "Asia/Kolkata"}));
  EXPECT_THAT(content(), HasSubstr("2026-11-01T11:00:00+05:30;"));
  EXPECT_THROW(write(visits, to_csv(path, {.time_zone = "Europe/Nowhere"})), Error);
}

TEST_F(ToCsv, WritesDecimalsAndTheirNeighboursWithTheFewestDigits) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 20'000; ++i) {
    const std::string digits = std::to_string(random()).substr(1, 1 + random() % 15);
    const double decimal = std::stod(digits + "e" + std::to_string(static_cast<int>(random() % 16) - 9));
    if (decimal == 0 || decimal >= 1e17) continue;
    for (const double value : {decimal, -decimal, std::nextafter(decimal, 0.0)}) {
      char text[32];
      const bool is_everyday = std::abs(value) >= 1e-4 && std::abs(value) < 1e16;
      char* const end = is_everyday ? std::to_chars(text, text + sizeof text, value, std::chars_format::fixed).ptr
                                    : std::to_chars(text, text + sizeof text, value).ptr;
      ASSERT_EQ(to_json(value), std::string(text, end));
    }
  }
  EXPECT_EQ(to_json(std::tuple(3e5, 3e5F, 2e12, 1e-4, 1e-5)), "[300000,300000,2000000000000,0.0001,1e-05]");
}

struct Ticket {
  std::string code;
  std::int64_t id = 0;
};

TEST_F(ToCsv, KeepsTextsThatLookLikeNumbers) {
  const std::vector<Ticket> tickets{
      {"00501", 7}, {"1e-5", 1234567890123456789}, {"2026-03-04", 1}, {"# a", 1}, {"tea", 1}};
  write(tickets, to_csv(path));
  EXPECT_EQ(content(), "code,id\n\"00501\",7\n\"1e-5\",1234567890123456789\n2026-03-04,1\n\"# a\",1\ntea,1\n");
  const Cells expected = csv<Ticket>(content());
  EXPECT_EQ(expected.size(), tickets.size());
  write(tickets, to_csv(path, {.truncate = true, .keep_text = true}));
  EXPECT_EQ(content(), R"(code,id
"=""00501""",7
"=""1e-5""","=""1234567890123456789"""
"=""2026-03-04""",1
"# a",1
tea,1
)");
  EXPECT_EQ(csv<Ticket>(content()), expected);
  write<Cells>({{"12", "0.5", "007", "1234567890123456"}}, to_csv(path, {.truncate = true}));
  EXPECT_EQ(content(), "12,0.5,\"007\",\"1234567890123456\"\n");
  EXPECT_THROW(to_csv<Ticket>(path, {{"id", &Ticket::id, {.decimal = ','}}}), Error);
}

TEST_F(ToCsv, WritesTheListedColumnsForASpreadsheet) {
  write<Order>({{1, "tea", 1.234}},
               to_csv<Order>(path, {{"Betrag (EUR)", &Order::unit_price}, {"=Nr", &Order::id}},
                             {.separator = ';', .decimal = ',', .byte_order_mark = true, .end_of_line = "\r\n"}));
  EXPECT_EQ(content(),
            "\xEF\xBB\xBF"
            "Betrag (EUR);\"'=Nr\"\r\n1,2340;1\r\n");
}

TEST_F(ToCsv, AppendsOnlyBelowItsOwnHeader) {
  folder.write("file", "id,item,unit_price\n1,a,");
  write<Order>({{2, "b"}}, to_csv(path));
  EXPECT_EQ(content(), "id,item,unit_price\n1,a,\n2,b,\n");
  folder.write("file", "id,item,unit_price,more\n");
  EXPECT_THAT([&] { write<Order>({}, to_csv(path)); },
              ::testing::ThrowsMessage<Error>(HasSubstr("because it begins with 'id,item,unit_price,more'")));
  EXPECT_THROW(write<Order>({}, to_csv(path + ".gz")), Error);
  EXPECT_THROW(write<Order>({{}}, to_csv("/dev/full", {.header = false})), Unavailable);
}

struct Everything {
  std::string text;
  std::optional<std::string> note;
  std::int64_t number = 0;
  std::uint64_t count = 0;
  std::optional<std::int8_t> small;
  double real = 0;
  float narrow = 0;
  bool flag = false;
  std::chrono::sys_time<std::chrono::nanoseconds> time;
  std::optional<std::chrono::sys_days> day;

  friend bool operator==(const Everything&, const Everything&) = default;
};

struct Blank {
  std::optional<std::string> note;
  std::optional<int> number;
};

Everything random_record(std::mt19937_64& random) {
  const auto text = [&] {
    const Cells pieces{"a",  "é",  "漢", " ", ",",  ";", "\t",   "|", "\"",           "'",   "=", "-", "@",
                       "\n", "\r", "\\", "1", "NA", "#", "\x1A", "0", "\xEF\xBB\xBF", {'\0'}};
    std::string made;
    for (auto length = random() % 5; length > 0; --length) made += pieces[random() % pieces.size()];
    return made;
  };
  const auto maybe = [&](auto value) { return random() % 3 == 0 ? std::nullopt : std::optional(value); };
  const auto any_bits = std::bit_cast<double>(random());
  const double real =
      random() % 2 == 0 && !std::isnan(any_bits) ? any_bits : static_cast<double>(random() % 99'999) / 1000;
  return {
      text(),
      maybe(text()),
      static_cast<std::int64_t>(random()),
      random(),
      maybe(static_cast<std::int8_t>(random())),
      real,
      static_cast<float>(random() % 9999) / 1000,
      random() % 2 == 0,
      std::chrono::sys_time<std::chrono::nanoseconds>(std::chrono::nanoseconds(static_cast<std::int64_t>(random()))),
      maybe(std::chrono::sys_days(std::chrono::days(static_cast<int>(random() % 2'000'000) - 1'000'000)))};
}

TEST_F(ToCsv, AndToJsonlWriteWhatIsReadBackAsTheSameValues) {
  const auto values_of = [](const auto& source) {
    auto out = source.sink_to_vector();
    source.start();
    source.drain();
    return out.values();
  };
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<Everything> written(1 + random() % 8);
    for (Everything& record : written) record = random_record(random);
    write(written, to_csv(path, {.truncate = true,
                                 .separator = ",;\t|"[seed % 4],
                                 .decimal = ".,."[seed % 3],
                                 .byte_order_mark = seed % 5 == 0,
                                 .end_of_line = seed % 7 == 0 ? "\r\n" : "\n",
                                 .buffer_bytes = seed,
                                 .keep_text = seed % 11 < 4}));
    ASSERT_TRUE(values_of(from_csv<Everything>(path, {.loop = loop})) == written) << "seed " << seed << "\n"
                                                                                  << content();
    write(written, to_jsonl(path, {.truncate = true}));
    ASSERT_TRUE(values_of(from_jsonl<Everything>(path, {.loop = loop})) == written) << "seed " << seed << "\n"
                                                                                    << content();
  }
}

TEST_F(ToCsv, WritesRowsWithoutValuesSoThatTheyAreRead) {
  write<Blank>({{}, {"", {}}}, to_csv(path));
  EXPECT_THAT(csv<Blank>(content()), ElementsAre(R"({"note":null,"number":null})", R"({"note":"","number":null})"));
  write<Cells>({{""}, {"", "=a"}}, to_csv(path, {.truncate = true}));
  EXPECT_THAT(csv<Cells>(content(), {.header = false}), ElementsAre(R"([""])", R"(["","=a"])"));
}

}  // namespace
}  // namespace penstock::testing
