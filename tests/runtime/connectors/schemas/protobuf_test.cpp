// parse_protobuf(), and parse_row() for generated classes. A class of Protobuf's own library stands in for that of a user.
#include <google/protobuf/type.pb.h>

#include "tests/runtime/connectors/schemas/schema_case.hpp"

namespace penstock::schema_tests {
namespace {

using google::protobuf::EnumValue;  // It has `string name = 1` and `int32 number = 2`.

struct Protobuf : SchemaCase {
  std::string id_of(const std::string& types) const {
    return mock.add(R"(syntax = "proto3"; )" + types, R"(,"schemaType":"PROTOBUF")");
  }
  std::string read(const KafkaMessage& message) const {
    return outcome_of([&] {
      const Change<EnumValue> change = parse_row<EnumValue>(message, registry);
      return (change.is_deletion() ? "-" : "+") + std::string(change.row.name()) + std::to_string(change.row.number());
    });
  }
  std::string read(const std::string& types, const std::string& path = "\0"s) const {
    return read(message_with(id_of(types) + path + data));
  }

  const std::string own = "message EnumValue { string name = 1; int32 number = 2; }";
  const std::string data = "\x0A\x01x\x10\x07";
};

TEST_F(Protobuf, FindsTheTypeByItsPath) {
  EXPECT_EQ(read(own), "+x7");
  EXPECT_EQ(read("message Other {}" + own, "\x02\x02"), "+x7");
  EXPECT_EQ(read("message Other { message Inner {} " + own + "}", "\x04\x00\x02"s), "+x7");
  EXPECT_THAT(read(own, "\x02\x02"), IsBad("no type at the place"));
  EXPECT_THAT(read("message Other {}" + own, "\x02\x01"), IsBad("no type at the place"));
  EXPECT_THAT(read(own, "\x01"), IsBad("damaged"));
  std::string others;
  for (int i = 0; i < 64; ++i) others += "message M" + std::to_string(i) + " {} ";
  EXPECT_EQ(read(others + own, "\x02\x80\x01"), "+x7");
}

TEST_F(Protobuf, TakesTheSchemaAndThePathFromAHeader) {
  KafkaMessage message = message_with(data);
  message.headers.push_back(
      {"__value_schema_id", "\1" + std::string(11, '\0') + id_of("message A {}" + own) + "\x02\x02"});
  EXPECT_EQ(read(message), "+x7");
}

TEST_F(Protobuf, AcceptsNewFieldsAndNewNames) {
  EXPECT_EQ(read("message EnumValue { string label = 1; int32 number = 2; double more = 9; }"), "+x7");
  EXPECT_EQ(read("message Renamed { string name = 1; int32 number = 2; }"), "+x7");
}

TEST_F(Protobuf, RefusesWhatItWouldMisread) {
  EXPECT_THAT(read("message Payment { string card = 1; int32 cents = 2; }"), IsBad("it has the type 'Payment'"));
  EXPECT_THAT(read("message EnumValue { string name = 1; int64 number = 2; }"), IsBad("field 'number'"));
  EXPECT_THAT(read("message EnumValue { string name = 1; string __deleted = 5; }"), IsBad("__deleted"));
  EXPECT_THAT(read(message_with(id_of(own) + '\0' + "\x0A\x7F")), IsBad("Protobuf cannot parse it"));
  EXPECT_THAT(read(message_with(mock.add(R"("long")") + number(0))), IsBad("not Protobuf"));
  EXPECT_THAT(parsed<long>(message_with(id_of(own) + '\0' + data)), IsBad("parse_protobuf()"));
}

TEST_F(Protobuf, ReadsAnEmptyMessageAsARowAndNotAsATombstone) {
  EXPECT_EQ(read(message_with(id_of(own) + '\0')), "+0");
}

TEST_F(Protobuf, MatchesTheKeyOfATombstoneByItsNames) {
  EXPECT_EQ(read(tombstone_of(id_of("message Key { int32 number = 1; }") + '\0' + "\x08\x07")), "-7");
  EXPECT_THAT(read(tombstone_of(id_of("message Key { int32 id = 1; }") + '\0' + "\x08\x07")), IsBad("has no field"));
  EXPECT_THAT(read(tombstone_of(id_of("message Key { string name = 1; int32 id = 2; }") + '\0' + data)), IsBad("'id'"));
}

}  // namespace
}  // namespace penstock::schema_tests
