#include "runtime/connectors/schemas/framing.hpp"

#include <cstddef>
#include <string>

#include "runtime/connectors/schemas/mismatch.hpp"

namespace penstock::schemas {
namespace {

// An id is the byte 0 and a number of four bytes, or the byte 1 and a GUID. Returns 0 if the bytes begin with neither.
std::size_t size_of_id(std::string_view bytes) {
  const std::size_t size = bytes.starts_with('\0') ? 5 : bytes.starts_with('\1') ? 17 : 0;
  return size <= bytes.size() ? size : 0;
}

}  // namespace

std::string_view bytes_of(const KafkaMessage& message, MessagePart part) {
  if (part == MessagePart::kValue) {
    if (message.tombstone) throw Mismatch{"the message is a tombstone. Use parse_row(), or filter() tombstones out"};
    return message.value;
  }
  if (!message.key) throw Mismatch{"the message deletes a row, but has no key that says which one"};
  return *message.key;
}

// As in Confluent's clients, the last header with the name counts, and comes before an id in the bytes.
std::optional<Frame> frame_of(const KafkaMessage& message, MessagePart part) {
  const std::string_view bytes = bytes_of(message, part);
  const std::string_view name = part == MessagePart::kKey ? "__key_schema_id" : "__value_schema_id";
  for (auto header = message.headers.rbegin(); header != message.headers.rend(); ++header) {
    if (header->name != name) continue;
    if (!header->value) break;
    const std::string_view value = *header->value;
    const std::size_t size = size_of_id(value);
    if (size == 0) throw Mismatch{"the header " + std::string(name) + " is no id of a schema"};
    return Frame{value.substr(0, size), bytes, value.substr(size)};
  }
  const std::size_t size = size_of_id(bytes);
  if (size == 0) return std::nullopt;
  return Frame{bytes.substr(0, size), bytes.substr(size)};
}

void refuse_unframed(const KafkaMessage& message, MessagePart part) {
  throw Mismatch{std::string(part == MessagePart::kKey ? "the key " : "the value ") +
                 detail::quoted_start(bytes_of(message, part)) +
                 " has no id of a schema, which Avro and Protobuf need. Only parse_change() and parse_row() also read "
                 "JSON objects"};
}

}  // namespace penstock::schemas
