// parse_avro() and to_avro. The bytes and their values follow the specification of Avro.
#include <array>
#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "tests/runtime/connectors/schemas/schema_case.hpp"

namespace penstock::schema_tests::avro {

enum class State : std::uint8_t { kOpen, kPartlyPaid };
struct Line {
  std::string item;
  std::optional<int> count;
  bool operator==(const Line&) const = default;
};
struct Tree {
  int value = 0;
  std::vector<Tree> children;
};
struct Everything {
  bool flag = false;
  std::int8_t tiny = 0;
  std::uint64_t large = 0;
  float ratio = 0;
  double real = 0;
  char letter = 'a';
  std::string text;
  State state = State::kOpen;
  Decimal<2> amount;
  std::chrono::sys_time<std::chrono::microseconds> time;
  std::chrono::year_month_day day;
  std::chrono::milliseconds wait{};
  std::vector<std::uint8_t> bytes;
  std::vector<Line> lines;
  std::optional<Line> best;
  std::map<int, std::vector<double>> by_number;
  std::array<int, 2> point{};
  std::pair<int, std::string> both;
  bool operator==(const Everything&) const = default;
};

namespace {

using std::chrono::sys_time;

struct Avro : SchemaCase {};

TEST_F(Avro, ReadsTheExamplesOfTheSpecification) {
  struct Test {
    long a;
    std::string b;
  };
  EXPECT_EQ(parsed<Test>(record_of({{"a", R"("long")"}, {"b", R"("string")"}}), "\x36\x06\x66\x6f\x6f"),
            R"({"a":27,"b":"foo"})");
  EXPECT_EQ(parsed<std::vector<long>>(R"({"type":"array","items":"long"})", "\x04\x06\x36\x00"s), "[3,27]");
  EXPECT_EQ(parsed<std::optional<std::string>>(R"(["null","string"])", "\x02\x02\x61"), R"("a")");
  EXPECT_EQ(parsed<std::optional<std::string>>(R"(["string","null"])", "\x02"), "null");
  EXPECT_EQ(parsed<long>(R"("long")", "\x7f"), "-64");
  EXPECT_EQ(parsed<long>(R"("long")", "\x80\x01"), "64");
}

TEST_F(Avro, MatchesFieldsByNameAndSkipsTheOthers) {
  const std::string other = record_of({{"x", R"({"type":"map","values":["null","double"]})"}}, "Other");
  const std::string schema = record_of({{"Count", R"("long")"}, {"other", other}, {"ITEM", R"("string")"}});
  const std::string map = number(1) + text("k") + number(1) + real(0.5) + number(0);
  EXPECT_EQ(parsed<Line>(schema, number(3) + map + text("tea")), R"({"item":"tea","count":3})");
  EXPECT_EQ(parsed<Line>(record_of({{"item", R"("string")"}}), text("tea")), R"({"item":"tea","count":null})");
  EXPECT_THAT(parsed<Line>(record_of({{"name", R"("string")"}}), text("tea")),
              IsBad("field 'item': the field is missing"));
}

TEST_F(Avro, ReadsBlocksWithTheirSizes) {
  const std::string blocks = number(-2) + number(2) + number(1) + number(2) + number(1) + number(3) + number(0);
  const std::string array = R"({"type":"array","items":"int"})";
  EXPECT_EQ(parsed<std::vector<int>>(array, blocks), "[1,2,3]");
  EXPECT_EQ(parsed<Line>(record_of({{"other", array}, {"item", R"("string")"}}), blocks + text("a")),
            R"({"item":"a","count":null})");
}

TEST_F(Avro, FailsOnlyTheBranchesOfAUnionThatDoNotFit) {
  const std::string schema = R"(["null","int","string",{"type":"array","items":"int"}])";
  EXPECT_EQ(parsed<long>(schema, number(1) + number(5)), "5");
  EXPECT_EQ(parsed<long>(schema, number(2) + text("12")), "12");
  EXPECT_THAT(parsed<long>(schema, number(0)), IsBad("make the member a std::optional"));
  EXPECT_THAT(parsed<long>(schema, number(3) + number(0)), IsBad("its type is array"));
}

TEST_F(Avro, MatchesEnumsByNameAndUsesTheDefaultSymbol) {
  const std::string start = R"({"type":"enum","name":"E","symbols":["LOST","PARTLY_PAID","OPEN"])";
  EXPECT_EQ(parsed<State>(start + "}", number(1)), "1");
  EXPECT_EQ(parsed<State>(start + "}", number(2)), "0");
  EXPECT_EQ(parsed<std::string>(start + "}", number(0)), R"("LOST")");
  EXPECT_THAT(parsed<State>(start + "}", number(0)), IsBad("'LOST'"));
  EXPECT_EQ(parsed<State>(start + R"(,"default":"PARTLY_PAID"})", number(0)), "1");
  for (const int index : {3, -1}) {
    EXPECT_THAT(parsed<State>(start + R"(,"default":"OPEN"})", number(index)), IsBad("no such index"));
    EXPECT_THAT(parsed<std::string>(start + "}", number(index)), IsBad("no such index"));
  }
}

TEST_F(Avro, ReplacesNoNullWithADefault) {
  struct Remark {
    std::optional<std::string> note = "of the struct";
  };
  const std::string schema = record_of({{"note", R"(["string","null"],"default":"of the schema")"}});
  EXPECT_EQ(parsed<Remark>(schema, number(1)), R"({"note":null})");
}

TEST_F(Avro, NeverLosesADigitOfANumber) {
  EXPECT_THAT(parsed<std::int32_t>(R"("long")", number(1L << 31)), IsBad("2147483648"));
  EXPECT_THAT(parsed<unsigned>(R"("int")", number(-1)), IsBad("-1"));
  EXPECT_THAT(parsed<double>(R"("long")", number((1L << 53) + 1)), IsBad("would be rounded"));
  EXPECT_THAT(parsed<float>(R"("double")", real(0.123456789)), IsBad("would be rounded"));
  EXPECT_THAT(parsed<int>(R"("double")", real(1.5)), IsBad("1.5"));
  EXPECT_EQ(parsed<Decimal<2>>(R"("double")", real(19.99)), "19.99");
  EXPECT_EQ(parsed<long>(R"("long")", number(std::numeric_limits<long>::min())), "-9223372036854775808");
}

TEST_F(Avro, ReadsDecimalsOfAnyScale) {
  EXPECT_EQ(parsed<Decimal<2>>(decimal_type(2), text("\x04\xD2")), "12.34");
  EXPECT_EQ(parsed<Decimal<2>>(decimal_type(3), text("\x30\x34")), "12.34");
  EXPECT_EQ(parsed<Decimal<2>>(decimal_type(0), text("\xFF")), "-1.00");
  EXPECT_EQ(parsed<Decimal<2>>(decimal_type(2), text("\x00\x80"s)), "1.28");
  EXPECT_EQ(parsed<Decimal<2>>(decimal_type(20), text("\x05\x6B\xC7\x5E\x2D\x63\x10\x00\x00"s)), "1.00");
  EXPECT_EQ(parsed<std::string>(decimal_type(3), text("\xFF\xFB")), R"("-0.005")");
  EXPECT_EQ(parsed<double>(decimal_type(2), text("\x04\xD2")), "12.34");
  EXPECT_THAT(parsed<Decimal<2>>(decimal_type(3), text("\x30\x39")), IsBad("'12.345'"));
  EXPECT_THAT(parsed<Decimal<2>>(decimal_type(0), text("\x7F\xFF\xFF\xFF\xFF\xFF\xFF\xFF")),
              IsBad("9223372036854775807"));
  const std::string fixed = R"({"type":"fixed","name":"F","size":12,"logicalType":"decimal","precision":20,"scale":2})";
  EXPECT_EQ(parsed<Decimal<2>>(fixed, std::string(11, '\xFF') + '\xF9'), "-0.07");
  const std::string variable =
      record_of({{"scale", R"("int")"}, {"value", R"("bytes")"}}, "io.debezium.data.VariableScaleDecimal");
  EXPECT_EQ(parsed<Decimal<2>>(variable, number(1) + text("\x0F")), "1.50");
}

TEST_F(Avro, TakesTheUnitOfATimeFromItsSchema) {
  using Micros = sys_time<std::chrono::microseconds>;
  const auto logical = [](const std::string& name) { return R"({"type":"long","logicalType":")" + name + "\"}"; };
  const auto connect = [](const std::string& name) { return R"({"type":"long","connect.name":")" + name + "\"}"; };
  EXPECT_EQ(parsed<Micros>(logical("timestamp-millis"), number(-1500)), R"("1969-12-31T23:59:58.500Z")");
  EXPECT_EQ(parsed<Micros>(connect("io.debezium.time.MicroTimestamp"), number(1)), R"("1970-01-01T00:00:00.000001Z")");
  EXPECT_EQ(parsed<std::chrono::year_month_day>(connect("io.debezium.time.Date"), number(-1)), R"("1969-12-31")");
  EXPECT_EQ(parsed<std::chrono::milliseconds>(logical("time-micros"), number(2000)), "2");
  EXPECT_EQ(parsed<Micros>(R"("string")", text("2026-03-04T10:20:30+01:00")), R"("2026-03-04T09:20:30Z")");
  EXPECT_THAT(parsed<std::chrono::sys_seconds>(logical("timestamp-millis"), number(1500)), IsBad("would be rounded"));
  EXPECT_THAT(parsed<sys_time<std::chrono::nanoseconds>>(logical("timestamp-millis"), number(1L << 60)),
              IsBad("'1152"));
  // These two stand for the infinite times of PostgreSQL.
  for (const std::int64_t infinite : {INT64_MAX, INT64_MIN})
    EXPECT_THAT(parsed<sys_time<std::chrono::nanoseconds>>(logical("timestamp-micros"), number(infinite)),
                IsBad("922"));
  EXPECT_THAT(parsed<Micros>(R"("string")", text("infinity")), IsBad("'infinity'"));
  EXPECT_THAT(parsed<Micros>(R"("long")", number(1500)), IsBad("no unit of time"));
}

TEST_F(Avro, FollowsReferencesAndRecursiveTypes) {
  const std::string tree =
      record_of({{"value", R"("int")"}, {"children", R"({"type":"array","items":"Tree"})"}}, "garden.Tree");
  mock.add(tree, "", "tree");
  const std::string id = mock.add(R"({"type":"array","items":"garden.Tree"})",
                                  R"(,"references":[{"name":"garden.Tree","subject":"tree","version":1}])");
  const std::string bytes = number(1) + number(5) + number(1) + number(6) + number(0) + number(0) + number(0);
  EXPECT_EQ(parsed<std::vector<Tree>>(message_with(id + bytes)),
            R"([{"value":5,"children":[{"value":6,"children":[]}]}])");
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += number(1);
  EXPECT_THAT(parsed<Tree>(tree, deep), IsBad("more than 200 levels"));
}

TEST_F(Avro, RefusesDamagedMessages) {
  const std::string schema = record_of({{"item", R"("string")"}, {"count", R"(["null","int"])"}});
  const std::string whole = text("tea") + number(1) + number(300);
  for (std::size_t size = 0; size < whole.size(); ++size)
    EXPECT_THAT(parsed<Line>(schema, whole.substr(0, size)), IsBad("ends within a value")) << size;
  EXPECT_THAT(parsed<Line>(schema, whole + "x"), IsBad("bytes follow its last field"));
  EXPECT_EQ(parsed<Line>(schema, whole + "\n"), R"({"item":"tea","count":300})");
  EXPECT_THAT(parsed<Line>(schema, number(1L << 60)), IsBad("ends within a value"));
  EXPECT_THAT(parsed<Line>(schema, number(-1)), IsBad("ends within a value"));
  EXPECT_THAT(parsed<Line>(schema, text("a") + number(2)), IsBad("no such index"));
  EXPECT_THAT(parsed<Line>(schema, text("\xE9") + number(0)), IsBad("is not UTF-8"));
  EXPECT_THAT(parsed<long>(R"("long")", std::string(11, '\xFF')), IsBad("more than 64 bits"));
  EXPECT_THAT(parsed<std::vector<std::optional<int>>>(R"({"type":"array","items":"null"})", number(1L << 60)),
              IsBad(""));
  EXPECT_THAT(parsed<Line>(R"({"type":"record"})", ""), IsBad("its Avro schema is invalid"));
}

TEST_F(Avro, LimitsTheSymbolsThatAShortMessageRepeats) {
  const std::string schema =
      R"({"type":"array","items":{"type":"enum","name":"E","symbols":[")" + std::string(100'000, 'A') + R"("]}})";
  EXPECT_THAT(parsed<std::vector<std::string>>(schema, number(100'000) + std::string(100'001, '\0')), IsBad("64 MiB"));
}

TEST_F(Avro, NamesAMessageWithoutAKnownSchema) {
  EXPECT_THAT(parsed<Line>(message_with(R"({"item":"a"})")), IsBad("has no id of a schema"));
  EXPECT_THAT(parsed<Line>(message_with("")), IsBad("has no id of a schema"));
  EXPECT_THAT(parsed<Line>(message_with("\0\0\1\0\0"s)), IsBad("does not know the schema 65536"));
  EXPECT_THAT(parsed<Line>(message_with("\0\xFF\0\0\0"s)), IsBad("no schema registry has"));
  EXPECT_THAT(parsed<Line>(tombstone_of("k")), IsBad("tombstone"));
  EXPECT_EQ(parsed<std::optional<Line>>(tombstone_of("k")), "null");
}

TEST_F(Avro, TakesTheSchemaFromAHeader) {
  const std::string id = mock.add(R"("long")");
  KafkaMessage message = message_with(number(0));
  message.headers.push_back({"__value_schema_id", "\1" + std::string(11, '\0') + id});
  EXPECT_EQ(parsed<long>(message), "0");
}

TEST_F(Avro, ReadsWhatItHasWritten) {
  using namespace std::chrono;
  const Everything full{.flag = true,
                        .tiny = -128,
                        .large = 1ULL << 62U,
                        .ratio = 0.1F,
                        .real = 1e300,
                        .letter = 'z',
                        .text = "Grüße",
                        .state = State::kPartlyPaid,
                        .amount = Decimal<2>("-9999999999999999.99"),
                        .time = sys_days(1960y / 1 / 2) + 1us,
                        .day = 2026y / 3 / 4,
                        .wait = 5ms,
                        .bytes = {0, 255},
                        .lines = {{"a", 1}, {"b", std::nullopt}},
                        .best = Line{"c", 2},
                        .by_number = {{1, {0.5}}, {2, {}}},
                        .point = {3, 4},
                        .both = {5, "d"}};
  Everything empty;
  empty.day = 1970y / 1 / 1;
  for (const Everything& value : {full, empty}) {
    const KafkaMessage message = message_with(to_avro(value, registry.subject("a/b value")));
    EXPECT_EQ(to_json(parse_avro<Everything>(message, Registry(mock.url()))), to_json(value));
  }
}

TEST_F(Avro, WritesTheBytesOfTheSpecification) {
  EXPECT_EQ(to_avro(Line{"foo", 27}, registry.subject("lines")).substr(5), "\x06\x66\x6f\x6f\x02\x36");
  EXPECT_EQ(to_avro(Decimal<2>("1.28"), registry.subject("money")).substr(5), text("\x00\x80"s));
  EXPECT_THROW(to_avro(Line{"\xE9", 1}, registry.subject("lines")), Error);
  EXPECT_THROW(to_avro(UINT64_MAX, registry.subject("large")), Error);
  EXPECT_EQ(to_avro_record(KeyedTotal<std::string, int>{"north", 1}, registry.subject("totals")).key, "north");
}

}  // namespace
}  // namespace penstock::schema_tests::avro
