// parse_change<T>(message, registry) and parse_row<T>(message, registry): read a message as a change for table().
//
// parse_change() reads an event of Debezium, in Avro or JSON. An insertion or an update gives an upsert with the row `after`, a
// deletion needs only the key of `before`, and a truncation empties the table. A large column that PostgreSQL has left out of an
// update keeps its old value. JSON with a schema is read exactly like Avro, and needs no registry: pass Registry().
//
// parse_row() reads a topic in which each message is a whole row. T is a struct for Avro and JSON, or a generated class for
// Protobuf. A tombstone deletes a row. In Avro and JSON, so does a field __deleted that is true.
//
// For a tombstone, both read the message's key, which must be a record with the row's key fields. If T has a member `key`, it may
// also be the plain text that to_avro_record writes. parse_change() ignores a tombstone with any other key, because a
// deletion has come before it.
//
// Errors: both throw RecordError as parse_avro() does (avro.hpp). JSON without a schema also fails for a time that is a number, and
// for a number that may be Base64, because their unit and scale are unknown.
//
// Thread safety: both are thread-safe, and block while they wait for the registry.
//
// Example:
//
//   const auto customers = customer_topic.map(penstock::parse_row<shop::Customer>, registry).table(&shop::Customer::number);
#pragma once

#include <cstdint>
#include <memory>

#include "penstock/change.hpp"
#include "penstock/schemas/avro.hpp"
#include "penstock/schemas/protobuf.hpp"

namespace penstock {
namespace detail {

// The members of a Change besides its row.
struct ChangeHead {
  ChangeKind kind = ChangeKind::kUpsert;
  std::uint32_t missing = 0;
  std::int64_t position = 0;
};
using ReadChange = ChangeHead(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* row);
ReadChange read_change_event;
ReadChange read_whole_row;

template <class T>
Change<T> change_from(ReadChange* read, const KafkaMessage& message, const Registry& registry) {
  static_assert(shape_kind<T>() == Shape::Kind::kStruct,
                "a row must be a struct without a constructor, base class, C array or bit-field");
  Change<T> change;
  const ChangeHead head = read(message, registry, shape_of<T, ShapeUse::kRead>(), std::addressof(change.row));
  change.kind = head.kind;
  change.missing = head.missing;
  change.position = head.position;
  return change;
}

}  // namespace detail

// Reads an event of Debezium.
template <class T>
Change<T> parse_change(const KafkaMessage& message, const Registry& registry) {
  return detail::change_from<T>(&detail::read_change_event, message, registry);
}

// Reads a whole row, or a tombstone.
template <class T>
Change<T> parse_row(const KafkaMessage& message, const Registry& registry) {
  if constexpr (detail::MessageLike<T>) {
    Change<T> change{.kind = message.tombstone ? ChangeKind::kDeletion : ChangeKind::kUpsert};
    if (message.tombstone) {
      detail::read_protobuf_key(message, registry, change.row);
    } else {
      detail::read_protobuf(message, registry, change.row, true);
    }
    return change;
  } else {
    return detail::change_from<T>(&detail::read_whole_row, message, registry);
  }
}

}  // namespace penstock
