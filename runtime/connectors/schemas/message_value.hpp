// Finds out how to read the key or the value of a message into a struct. JSON with a schema of Kafka Connect is converted to
// Avro first, so both formats have the same rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/schemas/registry.hpp"
#include "runtime/connectors/schemas/avro/plan.hpp"
#include "runtime/connectors/schemas/framing.hpp"
#include "runtime/connectors/schemas/registry_client.hpp"

namespace penstock::schemas {

// A field of Debezium's envelope. The roles that give a position are in the order of their precision.
struct EnvelopeField {
  enum class Role : std::uint8_t { kOther, kBefore, kAfter, kOperation, kSource, kMillis, kMicros, kNanos };
  static Role role_of(std::string_view name);

  Role role;
  const AvroType* type;
  const Step* step = nullptr;
};

// The part of an event's field `source` that matters.
struct EventSource {
  std::optional<std::int64_t> lsn;
};

// The steps for one schema and one struct.
struct Binding {
  Binding(std::shared_ptr<const WriterSchema> writer, const Shape& shape);

  std::shared_ptr<const WriterSchema> schema;
  Plan plan;
  const Step* whole = nullptr;          // reads the whole value into the struct; null unless the schema is Avro
  std::vector<EnvelopeField> envelope;  // empty unless the schema is that of Debezium's events
  // A flattened event of Debezium may have the field __deleted. These are its index, and the step into a std::optional<bool>.
  std::optional<std::size_t> deleted_field;
  const Step* deleted = nullptr;
};

// The key or the value of a message, ready to be read. It is valid until the thread makes the next one.
class MessageValue {
 public:
  // Throws Mismatch, or Unavailable for an outage of the registry.
  MessageValue(const KafkaMessage& message, MessagePart part, const Registry& registry, const Shape& shape);
  MessageValue(const MessageValue&) = delete;
  MessageValue& operator=(const MessageValue&) = delete;

  // Returns null for JSON without a schema of Kafka Connect.
  const Binding* binding() const { return binding_; }
  // Returns Avro without its id, or else a JSON value without white space around it.
  std::string_view bytes() const { return bytes_; }

 private:
  void unwrap_json(const Shape& shape);

  const Binding* binding_ = nullptr;
  std::string_view bytes_;
  std::string converted_;
};

}  // namespace penstock::schemas
