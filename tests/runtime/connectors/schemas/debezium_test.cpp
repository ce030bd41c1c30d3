// parse_change() and parse_row() for structs.
#include <cstdint>
#include <vector>

#include "tests/runtime/connectors/schemas/schema_case.hpp"

namespace penstock::schema_tests::debezium {

struct Order {
  long id = 0;
  Decimal<2> amount;
  std::string note;
};
struct Photo {
  long id = 0;
  std::vector<std::string> tags;
  std::vector<std::uint8_t> image;
};
struct Visit {
  long id = 0;
  std::chrono::sys_time<std::chrono::microseconds> time;
};
struct Page {
  long id = 0;
  Visit visit;
};

namespace {

struct Debezium : SchemaCase {
  // Returns the kind, the row, and the bits of the missing members.
  template <class Row>
  static std::string text_of(const Change<Row>& change) {
    if (change.kind == ChangeKind::kTruncation) return "truncation at " + std::to_string(change.position);
    if (change.kind == ChangeKind::kNone) return "none";
    if (change.is_deletion()) return "deletion of " + std::to_string(change.row.id);
    return to_json(change.row) + (change.missing != 0 ? " without " + std::to_string(change.missing) : "");
  }
  template <class Row = Order>
  std::string change(const KafkaMessage& message) const {
    return outcome_of([&] { return text_of(parse_change<Row>(message, registry)); });
  }
  template <class Row = Order>
  std::string change(const std::string& value) const {
    return change<Row>(message_with(value));
  }
  std::string whole_row(const KafkaMessage& message) const {
    return outcome_of([&] { return text_of(parse_row<Order>(message, registry)); });
  }

  static std::string row(long id, const std::string& note = "a") {
    return number(id) + number(1) + text("\x04\xD2") + number(1) + text(note);
  }
  std::string event(const std::string& before, const std::string& after, const std::string& op) const {
    const auto optional = [](const std::string& value) { return value.empty() ? number(0) : number(1) + value; };
    return envelope + optional(before) + optional(after) + text(op) + number(1) + number(5);
  }

  const std::string row_schema = record_of(
      {{"id", R"("long")"}, {"amount", R"(["null",)" + decimal_type(2) + "]"}, {"note", R"(["null","string"])"}},
      "Value");
  const std::string envelope = mock.add(record_of({{"before", R"(["null",)" + row_schema + "]"},
                                                   {"after", R"(["null","Value"])"},
                                                   {"op", R"("string")"},
                                                   {"ts_ms", R"(["null","long"])"}}));
  const std::string key = mock.add(record_of({{"id", R"("int")"}}, "Key"));
  const std::string first = R"({"id":1,"amount":12.34,"note":"a"})";
};

TEST_F(Debezium, ReadsEachOperationInAvro) {
  for (const char* const op : {"r", "c", "u"}) EXPECT_EQ(change(event("", row(1), op)), first) << op;
  EXPECT_EQ(change(event(row(1, "old"), row(1), "u")), first);
  EXPECT_EQ(change(event(row(2), "", "d")), "deletion of 2");
  EXPECT_EQ(change(event("", "", "t")), "truncation at 5000000");
  EXPECT_EQ(change(event("", "", "m")), "none");
  EXPECT_THAT(change(event("", row(1), "x")), IsBad("'x' is no operation"));
  EXPECT_THAT(change(event("", "", "u")), IsBad("field 'after'"));
}

TEST_F(Debezium, NeedsOnlyTheKeyOfADeletion) {
  EXPECT_EQ(change(event(number(3) + number(0) + number(0), "", "d")), "deletion of 3");
  KafkaMessage without_before = message_with(event("", "", "d"));
  EXPECT_THAT(change(without_before), IsBad("key"));
  without_before.key = key + number(4);
  EXPECT_EQ(change(without_before), "deletion of 4");
}

TEST_F(Debezium, TakesATombstoneForADeletionIfItsKeyCanBeRead) {
  EXPECT_EQ(change(tombstone_of(key + number(4))), "deletion of 4");
  EXPECT_EQ(change(tombstone_of(R"({"id":5})")), "deletion of 5");
  EXPECT_EQ(change(tombstone_of("Struct{id=5}")), "none");
  EXPECT_EQ(whole_row(tombstone_of(key + number(4))), "deletion of 4");
  EXPECT_THAT(whole_row(tombstone_of("Struct{id=5}")), IsBad("the key"));
}

TEST_F(Debezium, DoesNotIgnoreATombstoneWhileTheRegistryIsDown) {
  mock.control(R"({"status":503})");
  EXPECT_THAT(change(tombstone_of(key + number(4))), StartsWith("outage: "));
}

TEST_F(Debezium, MarksALargeValueThatAnUpdateHasLeftOut) {
  EXPECT_THAT(change(event("", row(1, "__debezium_unavailable_value"), "u")), ::testing::EndsWith(" without 4"));
}

TEST_F(Debezium, MarksAnArrayOrBytesThatAnUpdateHasLeftOut) {
  const std::string json =
      R"({"schema":{"type":"struct","fields":[{"type":"struct","field":"after","fields":[{"type":"int64","field":"id"},)"
      R"({"type":"array","items":{"type":"string"},"field":"tags"},{"type":"bytes","field":"image"}]},)"
      R"({"type":"string","field":"op"}]},"payload":{"op":"u","after":{"id":1,"tags":["__debezium_unavailable_value"],)"
      R"("image":"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="}}})";
  EXPECT_THAT(change<Photo>(json), ::testing::EndsWith(" without 6"));
}

TEST_F(Debezium, MarksAnUnchangedValueThatItsMemberCouldNotHold) {
  const std::string json_column = R"(["null",{"type":"string","connect.name":"io.debezium.data.Json"}])";
  const std::string id = mock.add(
      record_of({{"after", record_of({{"visit", json_column}, {"id", R"("long")"}}, "Value")}, {"op", R"("string")"}}));
  EXPECT_THAT(change<Page>(id + number(1) + text("__debezium_unavailable_value") + number(4) + text("u")),
              AllOf(StartsWith(R"({"id":4,)"), ::testing::EndsWith(" without 2")));
  EXPECT_THAT(change<Page>(R"({"op":"u","after":{"id":4,"visit":"__debezium_unavailable_value"}})"),
              ::testing::EndsWith(" without 2"));
  EXPECT_THAT(change(R"({"op":"u","after":{"id":4,"amount":1,"note":"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="}})"),
              ::testing::EndsWith(" without 4"));
}

TEST_F(Debezium, RefusesASchemaInJsonThatContainsItself) {
  EXPECT_THAT(
      change(R"({"schema":{"type":"struct","fields":[{"field":"a","type":"Struct"}]},"payload":{"a":{"a":{}}}})"),
      IsBad("'Struct' is no type of Kafka Connect"));
}

TEST_F(Debezium, TellsEventsFromRows) {
  const KafkaMessage plain = message_with(mock.add(row_schema) + row(1));
  EXPECT_EQ(whole_row(plain), first);
  EXPECT_THAT(change(plain), IsBad("use parse_row()"));
  EXPECT_THAT(whole_row(message_with(event("", row(1), "c"))), IsBad("field 'id'"));
  EXPECT_EQ(whole_row(message_with(R"({"id":6,"amount":null,"note":null,"__deleted":"true"})")), "deletion of 6");
}

TEST_F(Debezium, ReadsJsonWithASchemaLikeAvro) {
  const auto wrapped = [](const std::string& fields, const std::string& after) {
    return R"({"schema":{"type":"struct","fields":[{"type":"struct","field":"after","fields":[{"type":"int64","field":"id"},)" +
           fields + R"(]},{"type":"string","field":"op"}]},"payload":{"after":)" + after + R"(,"op":"c"}})";
  };
  const std::string order =
      R"({"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"3"},)"
      R"("field":"amount"},{"type":"string","field":"note"})";
  EXPECT_EQ(change(wrapped(order, R"({"id":1,"amount":"MDQ=","note":"a"})")), first);
  EXPECT_EQ(change(wrapped(order, R"({"id":1,"amount":12.340,"note":"a"})")), first);
  EXPECT_THAT(change(wrapped(order, R"({"id":1,"amount":"MDk=","note":"a"})")), IsBad("'12.345'"));
  const std::string variable =
      R"({"type":"struct","name":"io.debezium.data.VariableScaleDecimal","field":"amount","fields":[)"
      R"({"type":"int32","field":"scale"},{"type":"bytes","field":"value"}]},{"type":"string","field":"note"})";
  EXPECT_EQ(change(wrapped(variable, R"({"id":1,"amount":{"scale":2,"value":"BNI="},"note":"a"})")), first);
  EXPECT_EQ(change<Visit>(wrapped(R"({"type":"int64","name":"io.debezium.time.Timestamp","field":"time"})",
                                  R"({"id":1,"time":1000})")),
            R"({"id":1,"time":"1970-01-01T00:00:01Z"})");
}

TEST_F(Debezium, ReadsJsonWithoutASchemaUnlessThatWouldBeAGuess) {
  const auto created = [](const std::string& after) { return R"({"before":null,"after":)" + after + R"(,"op":"c"})"; };
  EXPECT_EQ(change(created(first)), first);
  EXPECT_EQ(change(R"({"payload":)" + created(first) + "}"), first);
  EXPECT_EQ(change(created(R"({"id":1,"amount":"12.34","note":"a"})")), first);
  EXPECT_EQ(change(R"({"before":{"id":2,"amount":null,"note":null},"after":null,"op":"d"})"), "deletion of 2");
  EXPECT_THAT(change(created(R"({"id":1,"amount":"1234","note":"a"})")), IsBad("may be a decimal in Base64"));
  EXPECT_THAT(change(created(R"({"id":1,"amount":{"scale":2,"value":"BNI="},"note":"a"})")), IsBad("amount"));
  EXPECT_THAT(change<Visit>(created(R"({"id":1,"time":1000})")), IsBad("schemas.enable=true"));
  EXPECT_THAT(change(created(first).substr(0, 40)), IsBad(""));
}

}  // namespace
}  // namespace penstock::schema_tests::debezium
