// JSON with other keys, with what Python writes, and as one array.
#include <map>

#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

using OrdinaryJson = FormatsCase;

struct LogEntry {
  std::optional<std::chrono::sys_seconds> timestamp;
  std::optional<std::string> log_level;
  std::optional<std::vector<int>> codes;
};

TEST_F(OrdinaryJson, IgnoresPunctuationInKeysUnlessAnotherKeyIsCloser) {
  EXPECT_THAT(jsonl<LogEntry>(R"({"@timestamp":"2026-03-04","log.level":"a","$codes":[1],"Codes":[2]})"),
              ElementsAre(R"({"timestamp":"2026-03-04T00:00:00Z","log_level":"a","codes":[2]})"));
  EXPECT_EQ(logged, "");
}

TEST_F(OrdinaryJson, TakesOtherNamesFromAList) {
  const std::string text = R"({"@t":1772619630,"@l":"a","log_level":"b","c":[1]})";
  const std::string expected = R"({"timestamp":"2026-03-04T10:20:30Z","log_level":"a","codes":[1]})";
  const std::initializer_list<Key<LogEntry>> keys{
      {"@t", &LogEntry::timestamp, {.time_unit = 1s}}, {"@l", &LogEntry::log_level}, {"c", &LogEntry::codes}};
  folder.write("file", text);
  EXPECT_THAT(read(from_jsonl<LogEntry>(path, keys, {.loop = loop})), ElementsAre(expected));
  EXPECT_EQ(to_json(parse_json_with<LogEntry>(text, keys)), expected);
  const std::initializer_list<Column<LogEntry>> columns{{"@l", &LogEntry::log_level}};
  EXPECT_EQ(parse_json_with<LogEntry>(text, columns).log_level, "a");
  EXPECT_EQ(parse_json_with<LogEntry>(text, {{"@l", &LogEntry::log_level}}).log_level, "a");
  EXPECT_EQ(parse_json_with<LogEntry>(text, {}).log_level, "b");
}

TEST_F(OrdinaryJson, NamesAMemberThatNoRecordHasOnce) {
  for (const int count : {1, 2500}) {
    std::string text = "{\"codes\":[]}\n";
    for (int i = 0; i < count; ++i) text += "{\"@t\":1,\"log_level\":null}\n";
    logged.clear();
    jsonl<LogEntry>(text);
    EXPECT_THAT(logged,
                HasSubstr("no record so far has a key for the optional 'timestamp'. The unused keys are '@t'."));
    EXPECT_EQ(std::ranges::count(logged, '\n'), 1);
  }
}

TEST_F(OrdinaryJson, ReadsNaNOnlyWithAnOption) {
  const std::string text = R"({"id":1,"item":"NaN","unit_price":-Infinity,"x":[NaN]})";
  EXPECT_THAT(jsonl(text), IsEmpty());
  EXPECT_THAT(
      bad,
      ElementsAre(HasSubstr("NaN is not valid JSON, and neither is Infinity. To read them, set the option allow_nan")));
  EXPECT_THAT(jsonl(text + "\n" + R"({"id":1,"item":NaN})", {.allow_nan = true}),
              ElementsAre(R"({"id":1,"item":"NaN","unit_price":"-Infinity"})"));
  EXPECT_THAT(bad, ElementsAre(HasSubstr("key 'item': 'NaN' is not allowed")));
  EXPECT_EQ(parse_json_with<LogEntry>(R"({"log_level":NaN})", {.allow_nan = true}).log_level, std::nullopt);
}

TEST_F(OrdinaryJson, ReplacesHalfOfASurrogatePair) {
  EXPECT_EQ(parse_json<std::string>(R"("\ude00 \\ud83d \ud83d\ude00 \ud83d")"), "\uFFFD \\ud83d \U0001F600 \uFFFD");
  EXPECT_THROW(parse_json<std::string>(R"("\ud83d\u1")"), RecordError);
}

const std::string kArray = R"( [{"id":1,"item":"a]\\"},
  {"id": 2,
   "item": "},\"["}, 7, {"id":3,"item":")" +
                           std::string(80, 'x') + R"("},
  {"id":4,"item":"open
  },{"id":5,"item":""}
]
[{"id":6,"item":""}])";

TEST_F(OrdinaryJson, ReadsTheItemsOfAnArrayInAnyPieces) {
  const Cells whole = jsonl(kArray, {.max_record_bytes = 60});
  EXPECT_THAT(whole, ElementsAre(HasSubstr(R"(1,"item":"a]\\")"), HasSubstr(R"(2,"item":"},\"[")"), HasSubstr(":5"),
                                 HasSubstr(":6")));
  const Cells errors = bad;
  EXPECT_THAT(errors, ElementsAre(HasSubstr("line 3: '7' is not an object"),
                                  HasSubstr("line 3: it has more than max_record_bytes"),
                                  HasSubstr("line 4: it is not valid JSON")));
  folder.write("file", "");
  const auto source = from_jsonl<Order>(path, {.tail = true, .max_record_bytes = 60, .loop = loop});
  watch(source);
  source.start();
  for (const char byte : kArray) {
    folder.append("file", {&byte, 1});
    loop.advance(100ms);
  }
  source.close();
  EXPECT_EQ(records, whole);
  EXPECT_EQ(bad, errors);
}

TEST_F(OrdinaryJson, StopsAtAnArrayWithoutAnEnd) {
  for (const std::string end : {"", ",", R"(,{"id":)"}) {
    EXPECT_THAT(jsonl(R"([{"id":1,"item":""})" + end).at(0), HasSubstr("the array has no end"));
    EXPECT_EQ(records.size(), 1U);
  }
  EXPECT_THAT(jsonl("[]"), IsEmpty());
  EXPECT_THAT(bad, IsEmpty());
}

TEST_F(OrdinaryJson, TakesOtherBracketsForLines) {
  EXPECT_EQ(jsonl("[INFO] starting\n{\"id\":1,\"item\":\"\"}\n\x1A").size(), 1U);
  EXPECT_EQ(bad.size(), 1U);
  EXPECT_EQ(jsonl("[]\n{\"id\":2\n{\"id\":1,\"item\":\"\"}\n").size(), 1U);
  EXPECT_EQ(bad.size(), 1U);
  using Rows = std::vector<std::map<std::string, int>>;
  EXPECT_THAT(jsonl<Rows>(R"([{"a":1},{}])"), ElementsAre(R"([{"a":1},{}])"));
}

}  // namespace
}  // namespace penstock::testing
