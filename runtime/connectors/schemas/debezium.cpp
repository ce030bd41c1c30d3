// Implements parse_change() and parse_row() for structs: it finds out what a message does to its table.
#include "penstock/schemas/debezium.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>

#include "runtime/connectors/schemas/connect_json.hpp"
#include "runtime/connectors/schemas/json_rows.hpp"
#include "runtime/connectors/schemas/message_value.hpp"
#include "runtime/connectors/schemas/unchanged_values.hpp"

namespace penstock::schemas {
namespace {

using detail::ChangeHead;
using Role = EnvelopeField::Role;

constexpr const char* kNoEvent =
    "the message is not a Debezium event, which has the fields op, before and after. If each message is a row, use "
    "parse_row()";

std::uint32_t all_members_of(const Shape& shape) {
  return static_cast<std::uint32_t>((std::uint64_t{1} << shape.member_count) - 1);
}

// Returns the step for the branch that a value has, or null if the value is null.
const Step* present_step(const Step& step, AvroInput& in) {
  const Step* const chosen =
      step.type->kind == AvroType::Kind::kUnion ? step.parts[in.index(step.parts.size())].step : &step;
  return chosen->type->kind == AvroType::Kind::kNull ? nullptr : chosen;
}

// Reads the values that identify a deleted row. Returns a bit for each member that has got none.
std::uint32_t read_deleted(const Step& step, AvroInput in, const Shape& shape, void* row) {
  const Step* const present = present_step(step, in);
  return present != nullptr && present->type->kind == AvroType::Kind::kRecord ? read_leniently(*present, in, row)
                                                                              : all_members_of(shape);
}

// Reads the key of a message as a deletion. A row with a member `key` also takes the plain text that to_avro_record writes.
ChangeHead deletion_by_key(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* row) {
  const auto members = shape.members();
  const auto own = std::ranges::find(members, "key", &detail::MemberShape::name);
  if (own != members.end() && !frame_of(message, MessagePart::kKey) && json_value_of(*message.key, "key") == "null" &&
      json_value_of(*message.key, "payload") == "null") {
    const auto store = own->shape().kind < Shape::Kind::kOptional ? store_text : store_json;
    store(*message.key, own->shape(), static_cast<char*>(row) + own->offset);
    return {ChangeKind::kDeletion, all_members_of(shape) & ~(1U << (own - members.begin()))};
  }
  const MessageValue key(message, MessagePart::kKey, registry, shape);
  const std::uint32_t missing = key.binding() != nullptr
                                    ? read_deleted(*key.binding()->whole, AvroInput(key.bytes()), shape, row)
                                    : read_json_row(key.bytes(), shape, row, true);
  if (missing == all_members_of(shape))
    throw Mismatch{"the key of the deletion is no record with a field for a member of the row"};
  return {ChangeKind::kDeletion, missing};
}

// Collects the fields of an event that say what it does, and when.
struct Envelope {
  // Debezium sends events in the order of their ts_ms, ts_us and ts_ns, which its own clock gives. Without them, the position in
  // PostgreSQL's log counts.
  void note_position(Role role, std::optional<std::int64_t> value) {
    if (!value || role < source_of_position) return;
    source_of_position = role;
    if (__builtin_mul_overflow(*value,
                               role == Role::kMillis   ? 1'000'000
                               : role == Role::kMicros ? 1'000
                                                       : 1,
                               &position))
      position = 0;
  }

  ChangeKind kind() const {
    if (operation == "c" || operation == "u" || operation == "r") return ChangeKind::kUpsert;
    if (operation == "d") return ChangeKind::kDeletion;
    if (operation == "t") return ChangeKind::kTruncation;
    if (operation == "m") return ChangeKind::kNone;  // a message that a program has put into the log
    throw Mismatch{detail::quoted_start(operation) + " is no operation of Debezium", "op"};
  }

  ChangeHead head(const Shape& shape, const void* row) const {
    ChangeHead head{kind(), 0, position};
    if (head.kind != ChangeKind::kUpsert) return head;
    if (!has_row) throw Mismatch{"it is null, although the operation is " + detail::quoted_start(operation), "after"};
    head.missing = unchanged | unchanged_members(shape, row);
    return head;
  }

  std::string operation;
  bool has_row = false;
  std::uint32_t unchanged = 0;  // the members that the reader has left out
  std::int64_t position = 0;
  Role source_of_position = Role::kOther;
};

// The operation comes after the rows. So this reads `after` at once, and notes the place of `before`, which only a deletion needs.
ChangeHead read_avro_event(const Binding& binding, std::string_view bytes, const Shape& shape, void* row) {
  if (binding.envelope.empty()) throw Mismatch{kNoEvent};
  AvroInput in(bytes);
  AvroInput at_before = in;
  const Step* before = nullptr;
  Envelope envelope;
  for (const EnvelopeField& field : binding.envelope) {
    if (field.role == Role::kBefore) {
      at_before = in;
      before = field.step;
    }
    if (field.role == Role::kOther || field.role == Role::kBefore) {
      in.skip(*field.type);
    } else if (field.role == Role::kAfter) {
      const Step* const present = present_step(*field.step, in);
      envelope.has_row = present != nullptr;
      if (present != nullptr) in_part("after", [&] { envelope.unchanged = read_changed_fields(*present, in, row); });
    } else if (field.role == Role::kOperation) {
      in_part("op", [&] { (*field.step)(in, &envelope.operation); });
    } else if (field.role == Role::kSource) {
      std::optional<EventSource> source;
      (*field.step)(in, &source);
      if (source) envelope.note_position(field.role, source->lsn);
    } else {
      std::optional<std::int64_t> time;
      (*field.step)(in, &time);
      envelope.note_position(field.role, time);
    }
  }
  in.expect_end();
  ChangeHead head = envelope.head(shape, row);
  if (head.kind == ChangeKind::kDeletion)
    head.missing = before != nullptr ? read_deleted(*before, at_before, shape, row) : all_members_of(shape);
  return head;
}

std::optional<std::int64_t> position_in_json(std::string_view json) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(json.data(), json.data() + json.size(), number);
  return error == std::errc() && end == json.data() + json.size() ? std::optional(number) : std::nullopt;
}

ChangeHead read_json_event(std::string_view json, const Shape& shape, void* row) {
  if (!json.starts_with('{')) throw Mismatch{kNoEvent};
  const detail::JsonParts parts = split_json(json);
  std::string_view before = "null";
  Envelope envelope;
  for (std::size_t i = 0; i < parts.keys.size(); ++i) {
    const Role role = EnvelopeField::role_of(unquoted_json(parts.keys[i]));
    const std::string_view value = parts.values[i];
    if (role == Role::kBefore) {
      before = value;
    } else if (role == Role::kAfter && value != "null") {
      in_part("after", [&] { envelope.unchanged = read_json_row(value, shape, row, false); });
      envelope.has_row = true;
    } else if (role == Role::kOperation) {
      in_part("op", [&] { envelope.operation = unquoted_json(value); });
    } else if (role >= Role::kSource) {
      envelope.note_position(role, position_in_json(role == Role::kSource ? json_value_of(value, "lsn") : value));
    }
  }
  if (envelope.operation.empty()) throw Mismatch{kNoEvent};
  ChangeHead head = envelope.head(shape, row);
  if (head.kind == ChangeKind::kDeletion)
    head.missing = before != "null" ? read_json_row(before, shape, row, true) : all_members_of(shape);
  return head;
}

// Compaction may remove a deletion and leave only its tombstone, so that deletes the row too, if its key can be read.
ChangeHead read_tombstone_of_event(const KafkaMessage& message, const Registry& registry, const Shape& shape,
                                   void* row) try {
  return deletion_by_key(message, registry, shape, row);
} catch (const Mismatch&) {
  return {ChangeKind::kNone};
}

// Kafka Connect can write a tombstone as a JSON null.
bool is_tombstone(const KafkaMessage& message) {
  return message.tombstone || message.value == "null" || message.value == R"({"schema":null,"payload":null})";
}

ChangeHead read_event(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* row) {
  if (is_tombstone(message)) return read_tombstone_of_event(message, registry, shape, row);
  const MessageValue value(message, MessagePart::kValue, registry, shape);
  ChangeHead head = value.binding() != nullptr ? read_avro_event(*value.binding(), value.bytes(), shape, row)
                                               : read_json_event(value.bytes(), shape, row);
  if (head.kind == ChangeKind::kDeletion && head.missing == all_members_of(shape))
    head.missing = deletion_by_key(message, registry, shape, row).missing;
  return head;
}

bool is_marked_as_deleted(const Binding& binding, AvroInput in) {
  if (!binding.deleted_field) return false;
  for (std::size_t i = 0; i < *binding.deleted_field; ++i) in.skip(*binding.schema->root->parts[i]);
  std::optional<bool> is_deleted;
  in_part("__deleted", [&] { (*binding.deleted)(in, &is_deleted); });
  return is_deleted.value_or(false);
}

ChangeHead read_row(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* row) {
  if (is_tombstone(message)) return deletion_by_key(message, registry, shape, row);
  const MessageValue value(message, MessagePart::kValue, registry, shape);
  std::uint32_t missing = 0;
  if (const Binding* const binding = value.binding()) {
    AvroInput in(value.bytes());
    if (is_marked_as_deleted(*binding, in))
      return {ChangeKind::kDeletion, read_deleted(*binding->whole, in, shape, row)};
    missing = read_changed_fields(*binding->whole, in, row);
    in.expect_end();
  } else {
    const std::string_view mark = json_value_of(value.bytes(), "__deleted");
    const bool is_deleted = mark == "true" || mark == "\"true\"";
    missing = read_json_row(value.bytes(), shape, row, is_deleted);
    if (is_deleted) return {ChangeKind::kDeletion, missing};
  }
  return {ChangeKind::kUpsert, missing | unchanged_members(shape, row)};
}

}  // namespace
}  // namespace penstock::schemas

namespace penstock::detail {

ChangeHead read_change_event(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* row) {
  return schemas::with_record_error("parse_change()", message.value,
                                    [&] { return schemas::read_event(message, registry, shape, row); });
}

ChangeHead read_whole_row(const KafkaMessage& message, const Registry& registry, const Shape& shape, void* row) {
  return schemas::with_record_error("parse_row()", message.value,
                                    [&] { return schemas::read_row(message, registry, shape, row); });
}

}  // namespace penstock::detail
