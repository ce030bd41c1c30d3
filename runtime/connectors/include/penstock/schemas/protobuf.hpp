// parse_protobuf<M>(message, registry): reads a message of Protobuf that has the framing of a schema registry.
//
// M is a class that protoc has generated. Protobuf itself matches fields only by their numbers, so it would read any message as
// an M. This function first compares the writer's type with M, once for each schema.
//
// Errors: throws RecordError (record_error.hpp) for a damaged message, a tombstone and an unknown schema. It also does so if the
// writer's type has another name and other fields than M, or if a field of M cannot hold the writer's field with its number.
// The fields of nested messages are not compared.
//
// Thread safety: it is thread-safe, and blocks while it waits for the registry.
//
// Example:
//
//   const auto names = customer_topic.map(penstock::parse_protobuf<shop::Customer>, registry).map(&shop::Customer::name);
#pragma once

#include <type_traits>

#include "penstock/connectors/kafka_message.hpp"
#include "penstock/formats/record_error.hpp"
#include "penstock/schemas/registry.hpp"

namespace google::protobuf {
class Message;
}

namespace penstock {
namespace detail {

// is_row says that the value is for a table.
void read_protobuf(const KafkaMessage& message, const Registry& registry, google::protobuf::Message& to, bool is_row);
// Fills the fields that the message's key has, by their names.
void read_protobuf_key(const KafkaMessage& message, const Registry& registry, google::protobuf::Message& to);

}  // namespace detail

// Reads an M from the value of a message.
template <class M>
M parse_protobuf(const KafkaMessage& message, const Registry& registry) {
  static_assert(std::is_convertible_v<M*, google::protobuf::Message*>,
                "parse_protobuf() needs a class that protoc has generated, without optimize_for = LITE_RUNTIME");
  M value;
  detail::read_protobuf(message, registry, value, false);
  return value;
}

}  // namespace penstock
