// Implements parse_protobuf(), and the tombstones of parse_row() for generated classes. Protobuf's own code reads the bytes.
// This file compares the writer's type with the class, because Protobuf would silently drop or cut the values that do not fit.
#include "penstock/schemas/protobuf.hpp"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "runtime/connectors/schemas/avro/plan.hpp"
#include "runtime/connectors/schemas/framing.hpp"
#include "runtime/connectors/schemas/plan_cache.hpp"

namespace penstock::schemas {
namespace {

namespace pb = google::protobuf;

// The result of comparing a writer's type with a class.
struct TypeMatch {
  std::string refusal;  // It is empty if a value of the type can be read as the class.
  // For a key, this leads from the writer's number of a field to that of the field with its name.
  std::map<int, int> numbers = {};
  bool marks_deletions = false;  // The writer's type has Debezium's field __deleted.
};

// Keeps the parser from printing its complaints.
class QuietErrors final : public pb::io::ErrorCollector {
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  void RecordError(int /*line*/, pb::io::ColumnNumber /*column*/, absl::string_view /*message*/) override {}
#else
  void AddError(int /*line*/, pb::io::ColumnNumber /*column*/, const std::string& /*message*/) override {}
#endif
};

// Protobuf's parser recurses for each nested message, and some of its versions have no limit.
bool has_few_levels(const std::string& text) {
  int level = 0;
  return std::ranges::all_of(text, [&level](char c) {
    return (level += c == '{' ? 1 : c == '}' && level > 0 ? -1 : 0) <= kMostLevels;
  });
}

// A registry returns the text of a .proto file, or the Base64 of its descriptor, which has no braces.
pb::FileDescriptorProto file_of(const std::string& text) {
  pb::FileDescriptorProto file;
  bool is_valid = false;
  if (std::string bytes; text.find('{') == std::string::npos) {
    is_valid = absl::Base64Unescape(text, &bytes) && file.ParseFromString(bytes);
  } else if (has_few_levels(text)) {
    QuietErrors errors;
    pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&input, &errors);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&errors);
    is_valid = parser.Parse(&tokens, &file);
  }
  if (!is_valid) throw Mismatch{"its Protobuf schema is invalid, or too new for this version of Protobuf"};
  return file;
}

// The path of a type is a count and as many indexes: that of a type in the file, then that of a nested one, and so on. The count 0
// stands for the first type. Returns the bytes of the path.
std::string_view take_type_path(AvroInput& in) {
  const std::string_view start = in.rest();
  for (std::size_t count = in.index(kMostLevels); count > 0; --count) in.number();
  return start.substr(0, start.size() - in.rest().size());
}

const pb::DescriptorProto& type_at(const pb::FileDescriptorProto& file, AvroInput path) {
  const std::int64_t count = path.number();
  const auto* types = &file.message_type();
  for (std::int64_t level = 1;; ++level) {
    const std::int64_t index = count == 0 ? 0 : path.number();
    if (index < 0 || index >= types->size())
      throw Mismatch{"its schema has no type at the place that the message names"};
    const pb::DescriptorProto& type = types->Get(static_cast<int>(index));
    if (level >= count) return type;
    types = &type.nested_type();
  }
}

// Whether the class's field can hold all values of the writer's field.
bool holds_all_values(const pb::FieldDescriptorProto& written, const pb::FieldDescriptor& own) {
  using Is = pb::FieldDescriptor;
  if (written.label() == pb::FieldDescriptorProto::LABEL_REPEATED && !own.is_repeated()) return false;
  // The parser does not find out whether the name of a type is that of a message or an enum.
  if (!written.has_type())
    return own.type() == Is::TYPE_MESSAGE || own.type() == Is::TYPE_ENUM || own.type() == Is::TYPE_INT32;
  constexpr std::array<std::pair<Is::Type, Is::Type>, 9> kWider{{{Is::TYPE_INT32, Is::TYPE_INT64},
                                                                 {Is::TYPE_UINT32, Is::TYPE_UINT64},
                                                                 {Is::TYPE_UINT32, Is::TYPE_INT64},
                                                                 {Is::TYPE_SINT32, Is::TYPE_SINT64},
                                                                 {Is::TYPE_ENUM, Is::TYPE_INT32},
                                                                 {Is::TYPE_INT32, Is::TYPE_ENUM},
                                                                 {Is::TYPE_STRING, Is::TYPE_BYTES},
                                                                 {Is::TYPE_BYTES, Is::TYPE_STRING},
                                                                 {Is::TYPE_MESSAGE, Is::TYPE_BYTES}}};
  const std::pair both(static_cast<Is::Type>(written.type()), own.type());
  return both.first == both.second || std::ranges::count(kWider, both) > 0;
}

std::string refusal_of_field(const pb::FieldDescriptorProto& written, const pb::Descriptor& own) {
  return "the writer's field " + detail::quoted_start(written.name()) + " has a type that its field in " +
         std::string(own.name()) + " cannot hold. Generate the class from the new schema";
}

// A type or a field may be renamed, but not both at once.
std::string refusal_of_type(const pb::DescriptorProto& written, const pb::Descriptor& own) {
  bool has_same_field = false;
  bool has_other_field = false;
  std::string refusal;
  for (const pb::FieldDescriptorProto& field : written.field()) {
    const pb::FieldDescriptor* const target = own.FindFieldByNumber(field.number());
    if (target == nullptr) continue;
    (target->name() == field.name() ? has_same_field : has_other_field) = true;
    if (!holds_all_values(field, *target)) refusal = refusal_of_field(field, own);
  }
  if (written.name() == own.name() || (has_same_field && !has_other_field)) return refusal;
  return "it has the type " + detail::quoted_start(written.name()) + ", and not " + std::string(own.name());
}

TypeMatch match_of_key(const pb::DescriptorProto& written, const pb::Descriptor& own) {
  TypeMatch match;
  for (const pb::FieldDescriptorProto& field : written.field()) {
    for (int i = 0; i < own.field_count(); ++i) {
      if (!detail::is_same_name(own.field(i)->name(), field.name())) continue;
      if (!holds_all_values(field, *own.field(i))) return {refusal_of_field(field, own), {}};
      match.numbers[field.number()] = own.field(i)->number();
    }
    // The rest of the key could identify another row.
    if (!match.numbers.contains(field.number()))
      match.refusal = "the key of the tombstone has the field " + detail::quoted_start(field.name()) + ", but " +
                      std::string(own.name()) + " has no field with that name";
  }
  if (written.field().empty()) match.refusal = "the key of the tombstone has no fields";
  return match;
}

// Returns the match for a key or a value, and sets `data` to its bytes without the framing.
const TypeMatch& checked_type(const KafkaMessage& message, MessagePart part, const Registry& registry,
                              const pb::Descriptor& own, std::string_view& data) {
  const std::optional<Frame> frame = frame_of(message, part);
  if (!frame) refuse_unframed(message, part);
  RegistryClient& client = registry.client();
  const auto writer = [&] {
    std::shared_ptr<const WriterSchema> schema = client.schema_with(frame->id);
    if (schema->format != "PROTOBUF")
      throw Mismatch{"its schema is not Protobuf, but " + detail::quoted_start(schema->format) +
                     ". Read it into a struct"};
    return schema;
  };
  AvroInput in(frame->rest_of_header.value_or(frame->data));
  std::string_view path;
  try {
    path = take_type_path(in);
  } catch (const Mismatch&) {
    writer();  // Another format is the more likely cause.
    throw;
  }
  data = frame->rest_of_header ? frame->data : in.rest();
  const std::string name = std::string(1, static_cast<char>(part)).append(frame->id).append(path);
  const TypeMatch& match = cached_plan<TypeMatch>(client.identity(), &own, name, [&] {
    const pb::FileDescriptorProto file = file_of(writer()->text);
    const pb::DescriptorProto& written = type_at(file, AvroInput(path));
    if (part == MessagePart::kKey) return std::make_unique<TypeMatch>(match_of_key(written, own));
    const auto is_mark = [](const pb::FieldDescriptorProto& field) { return field.name() == "__deleted"; };
    return std::make_unique<TypeMatch>(
        TypeMatch{refusal_of_type(written, own), {}, std::ranges::any_of(written.field(), is_mark)});
  });
  if (!match.refusal.empty()) throw Mismatch{match.refusal};
  return match;
}

// Returns the bytes of a key with the numbers that its fields have in the row.
std::string renumbered(const pb::UnknownFieldSet& key, const TypeMatch& match) {
  pb::UnknownFieldSet row;
  for (int i = 0; i < key.field_count(); ++i) {
    const pb::UnknownField& field = key.field(i);
    const auto number = match.numbers.find(field.number());
    if (number == match.numbers.end()) continue;
    if (field.type() == pb::UnknownField::TYPE_VARINT) row.AddVarint(number->second, field.varint());
    if (field.type() == pb::UnknownField::TYPE_FIXED32) row.AddFixed32(number->second, field.fixed32());
    if (field.type() == pb::UnknownField::TYPE_FIXED64) row.AddFixed64(number->second, field.fixed64());
    if (field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED)
      row.AddLengthDelimited(number->second, field.length_delimited());
  }
  std::string bytes;
  static_cast<void>(row.SerializeToString(&bytes));
  return bytes;
}

constexpr const char* kRefusedByProtobuf = "Protobuf cannot parse it, or it lacks a required field";

}  // namespace
}  // namespace penstock::schemas

namespace penstock::detail {

void read_protobuf(const KafkaMessage& message, const Registry& registry, google::protobuf::Message& to, bool is_row) {
  schemas::with_record_error(is_row ? "parse_row()" : "parse_protobuf()", message.value, [&] {
    std::string_view data;
    const schemas::TypeMatch& match =
        schemas::checked_type(message, schemas::MessagePart::kValue, registry, *to.GetDescriptor(), data);
    if (is_row && (match.marks_deletions || data.find(schemas::kUnavailableValue) != std::string_view::npos))
      throw schemas::Mismatch{
          "it has Debezium's field __deleted, or its placeholder for an unchanged value. Let Debezium write Avro or "
          "JSON"};
    if (!to.ParsePartialFromArray(data.data(), static_cast<int>(data.size())) || !to.IsInitialized())
      schemas::AvroInput::refuse(schemas::kRefusedByProtobuf);
  });
}

void read_protobuf_key(const KafkaMessage& message, const Registry& registry, google::protobuf::Message& to) {
  schemas::with_record_error("parse_row()", message.key.value_or(""), [&] {
    std::string_view data;
    const schemas::TypeMatch& match =
        schemas::checked_type(message, schemas::MessagePart::kKey, registry, *to.GetDescriptor(), data);
    google::protobuf::UnknownFieldSet key;
    if (!key.ParseFromArray(data.data(), static_cast<int>(data.size())) ||
        !to.ParsePartialFromString(schemas::renumbered(key, match)))
      schemas::AvroInput::refuse(schemas::kRefusedByProtobuf);
  });
}

}  // namespace penstock::detail
