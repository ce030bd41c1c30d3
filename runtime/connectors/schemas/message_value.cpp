// Implements MessageValue, and the functions behind parse_avro() and to_avro.
#include "runtime/connectors/schemas/message_value.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "penstock/formats/json.hpp"
#include "penstock/schemas/avro.hpp"
#include "runtime/connectors/schemas/avro/writer.hpp"
#include "runtime/connectors/schemas/connect_json.hpp"
#include "runtime/connectors/schemas/plan_cache.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/json/parts.hpp"

namespace penstock::schemas {
namespace {

template <class T>
const Shape& shape_to_read() {
  return detail::shape_of<T, detail::ShapeUse::kRead>();
}

const Binding& binding_of(const Frame& frame, const Registry& registry, const Shape& shape) {
  RegistryClient& client = registry.client();
  return cached_plan<Binding>(client.identity(), &shape, frame.id,
                              [&] { return std::make_unique<Binding>(client.schema_with(frame.id), shape); });
}

[[noreturn]] void refuse_format(const WriterSchema& schema) {
  throw Mismatch{"its schema is not Avro, but " + detail::quoted_start(schema.format) +
                 (schema.format == "JSON" ? ". Use parse_row()"
                                          : ". Read it into a generated class, with parse_protobuf() or parse_row()")};
}

// The id with which the messages of one type and subject begin.
struct RegisteredId {
  std::string bytes;
};

}  // namespace

EnvelopeField::Role EnvelopeField::role_of(std::string_view name) {
  constexpr std::array<std::string_view, 7> kNames{"before", "after", "op", "source", "ts_ms", "ts_us", "ts_ns"};
  const auto found = std::ranges::find(kNames, name);
  return found == kNames.end() ? Role::kOther : static_cast<Role>(found - kNames.begin() + 1);
}

Binding::Binding(std::shared_ptr<const WriterSchema> writer, const Shape& shape) : schema(std::move(writer)) {
  if (schema->root == nullptr) return;
  const AvroType& root = *schema->root;
  whole = &plan.resolve(root, shape);
  if ((deleted_field = root.field("__deleted")))
    deleted = &plan.resolve(*root.parts[*deleted_field], shape_to_read<std::optional<bool>>());
  if (!root.field("op") || !(root.field("after") || root.field("before"))) return;
  using Role = EnvelopeField::Role;
  for (std::size_t i = 0; i < root.parts.size(); ++i) {
    EnvelopeField& field = envelope.emplace_back(EnvelopeField{EnvelopeField::role_of(root.names[i]), root.parts[i]});
    const AvroType& plain = field.type->without_null();
    const std::optional<std::size_t> lsn = plain.field("lsn");
    if (field.role == Role::kBefore || field.role == Role::kAfter) {
      field.step = &plan.resolve(*field.type, shape);
    } else if (field.role == Role::kOperation) {
      field.step = &plan.resolve(*field.type, shape_to_read<std::string>());
    } else if (field.role >= Role::kMillis && plain.is_whole_number()) {
      field.step = &plan.resolve(*field.type, shape_to_read<std::optional<std::int64_t>>());
    } else if (field.role == Role::kSource && lsn && plain.parts[*lsn]->without_null().is_whole_number()) {
      field.step = &plan.resolve(*field.type, shape_to_read<std::optional<EventSource>>());
    } else {
      field.role = Role::kOther;
    }
  }
}

MessageValue::MessageValue(const KafkaMessage& message, MessagePart part, const Registry& registry,
                           const Shape& shape) {
  if (const std::optional<Frame> frame = frame_of(message, part)) {
    binding_ = &binding_of(*frame, registry, shape);
    bytes_ = frame->data;
    if (binding_->whole != nullptr) return;
    if (binding_->schema->format != "JSON") refuse_format(*binding_->schema);
    binding_ = nullptr;
    bytes_ = detail::trimmed_json(bytes_);
    return;
  }
  bytes_ = detail::trimmed_json(bytes_of(message, part));
  if (!bytes_.starts_with('{')) refuse_unframed(message, part);
  unwrap_json(shape);
}

// Kafka Connect's converter may write {"schema": ..., "payload": ...}.
void MessageValue::unwrap_json(const Shape& shape) {
  if (bytes_.find("\"payload\"") == std::string_view::npos) return;
  const detail::JsonParts parts = split_json(bytes_);
  std::string_view schema;
  std::string_view payload;
  for (std::size_t i = 0; i < parts.keys.size(); ++i) {
    if (parts.keys[i] != "\"schema\"" && parts.keys[i] != "\"payload\"") return;
    (parts.keys[i] == "\"schema\"" ? schema : payload) = parts.values[i];
  }
  if (payload.empty()) return;
  bytes_ = payload;
  if (!schema.starts_with('{') || payload == "null") return;
  binding_ = &cached_plan<Binding>(0, &shape, schema,
                                   [&] { return std::make_unique<Binding>(schema_of_connect(schema), shape); });
  append_connect_value(*binding_->schema->root, payload, converted_);
  bytes_ = converted_;
}

}  // namespace penstock::schemas

namespace penstock::detail {

void read_avro(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* value) {
  using schemas::MessagePart;
  if (message.tombstone && shape.kind == Shape::Kind::kOptional) return;
  schemas::with_record_error("parse_avro()", message.value, [&] {
    const std::optional<schemas::Frame> frame = schemas::frame_of(message, MessagePart::kValue);
    if (!frame) schemas::refuse_unframed(message, MessagePart::kValue);
    const schemas::Binding& binding = schemas::binding_of(*frame, registry, shape);
    if (binding.whole == nullptr) schemas::refuse_format(*binding.schema);
    schemas::AvroInput in(frame->data);
    (*binding.whole)(in, value);
    in.expect_end();
  });
}

std::string write_avro(const Shape& shape, const std::type_info& type, const void* value,
                       const RegistrySubject& subject) {
  schemas::RegistryClient& client = subject.registry.client();
  std::string bytes = schemas::cached_plan<schemas::RegisteredId>(client.identity(), &shape, subject.name, [&] {
                        return std::make_unique<schemas::RegisteredId>(
                            schemas::RegisteredId{client.id_of(subject.name, schemas::avro_schema_of(shape, type))});
                      }).bytes;
  schemas::with_record_error("to_avro()", {}, [&] { schemas::append_avro(shape, value, bytes); });
  return bytes;
}

std::string text_of_record_key(const Shape& shape, const void* key) {
  std::string text;
  (shape.kind < Shape::Kind::kOptional ? write_cell : write_json)(shape, key, text);
  return text;
}

}  // namespace penstock::detail
