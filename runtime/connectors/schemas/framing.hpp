// Finds the id of the schema in a message. A serializer puts it before the key or the value, or into a header.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "penstock/connectors/kafka_message.hpp"

namespace penstock::schemas {

enum class MessagePart : std::uint8_t { kKey, kValue };

// All members refer to the message.
struct Frame {
  std::string_view id;  // as RegistryClient::schema_with() takes it
  std::string_view data;
  // If the id is in a header, this is the rest of that header. Protobuf has the path of its type there, or else in `data`.
  std::optional<std::string_view> rest_of_header = {};
};

// Returns the bytes of the key or the value. Throws Mismatch if the message has none.
std::string_view bytes_of(const KafkaMessage& message, MessagePart part);
// Returns nothing if the part has no id.
std::optional<Frame> frame_of(const KafkaMessage& message, MessagePart part);
// Throws the Mismatch for a part without an id.
[[noreturn]] void refuse_unframed(const KafkaMessage& message, MessagePart part);

}  // namespace penstock::schemas
