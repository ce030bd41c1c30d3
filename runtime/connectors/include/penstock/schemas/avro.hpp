// parse_avro<T>(message, registry) and to_avro(value, subject): convert between Avro and structs, with a schema registry.
//
// Fields match members by name, as the keys of JSON do (formats/json.hpp), and other fields are skipped. An optional member is
// empty if its field is null or missing. Enums match by name. A time takes its unit from the logical type or from
// connect.name. docs/look-up/schemas.md lists all conversions.
//
// to_avro derives a schema from the struct, and registers it under the subject unless that has it already. to_avro_record
// does the same, and returns a KafkaRecord with a key. That key is the plain text of the table's key, or else of a member `key`.
//
// Parameters:
// - message: a KafkaMessage, whose value or header has the id of its schema.
// - registry, subject: see registry.hpp.
//
// Errors: parse_avro() throws RecordError (record_error.hpp), which names the field. It does so for a damaged message, an unknown
// schema, a missing value, and a value that does not fit its member or would lose a digit. A tombstone fails unless T is a
// std::optional. to_avro throws Error for invalid UTF-8, an unnamed value of an enum, and an integer above 2^63 - 1.
//
// Thread safety: all three are thread-safe. They block while they wait for the registry.
//
// Example:
//
//   order_topic.map(penstock::parse_avro<Order>, registry).map(penstock::to_avro, registry.subject("copy-value")).sink(publish);
#pragma once

#include <memory>
#include <string>
#include <typeinfo>

#include "penstock/connectors/kafka_message.hpp"
#include "penstock/detail/formats/shape.hpp"
#include "penstock/formats/record_error.hpp"
#include "penstock/schemas/registry.hpp"

namespace penstock {
namespace detail {

void read_avro(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* value);
std::string write_avro(const Shape& shape, const std::type_info& type, const void* value,
                       const RegistrySubject& subject);
// Returns a number, text or time as a cell of CSV has it, and any other value as JSON.
std::string text_of_record_key(const Shape& shape, const void* key);

// The type of to_avro. It is an object, because map() cannot take a function template without its arguments.
struct ToAvro {
  template <class T>
  std::string operator()(const T& value, const RegistrySubject& subject) const {
    return write_avro(shape_of<T, ShapeUse::kWriteNames>(), typeid(T), std::addressof(value), subject);
  }
};

// The type of to_avro_record.
struct ToAvroRecord {
  static constexpr bool kTakesKeyOfTable = true;

  template <class K, class T>
  KafkaRecord operator()(const K& key, const T& value, const RegistrySubject& subject) const {
    return {.key = text_of_record_key(shape_of<K, ShapeUse::kWrite>(), std::addressof(key)),
            .value = ToAvro()(value, subject)};
  }
  template <class T>
  KafkaRecord operator()(const T& value, const RegistrySubject& subject) const {
    if constexpr (requires { value.key; }) {
      return (*this)(value.key, value, subject);
    } else {
      return {.value = ToAvro()(value, subject)};
    }
  }
};

}  // namespace detail

// Reads a T from the value of a message.
template <class T>
T parse_avro(const KafkaMessage& message, const Registry& registry) {
  T value{};
  detail::read_avro(message, registry, detail::shape_of<T, detail::ShapeUse::kRead>(), std::addressof(value));
  return value;
}

// to_avro(value, subject) returns the bytes of a message, which begin with the id of their schema.
inline constexpr detail::ToAvro to_avro;
// to_avro_record(value, subject) returns a KafkaRecord with these bytes and a key.
inline constexpr detail::ToAvroRecord to_avro_record;

}  // namespace penstock
