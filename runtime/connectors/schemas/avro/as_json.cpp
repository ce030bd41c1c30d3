// Converts any value of Avro to JSON, for members of the type nlohmann::json. Decimals and times become strings, so that
// they keep their digits and their unit, and bytes become Base64.
#include "absl/strings/escaping.h"
#include "penstock/detail/utf8.hpp"
#include "penstock/formats/json.hpp"
#include "runtime/connectors/schemas/avro/plan.hpp"

namespace penstock::schemas {
namespace {

template <class T>
void append_json(const T& value, std::string& out) {
  detail::write_json(detail::shape_of<T, detail::ShapeUse::kWrite>(), &value, out);
}

void append_json_text(std::string_view text, std::string& out) {
  if (!detail::is_utf8(text)) refuse_value(text, "is not UTF-8");
  append_json(text, out);
}

}  // namespace

void read_as_json(const AvroType& type, AvroInput& in, std::string& out) {
  using Is = AvroType::Kind;
  if (type.is_decimal() || type.meaning == AvroType::Meaning::kUuid || type.meaning == AvroType::Meaning::kInstant)
    return append_json(in.repeated(read_meaning_as_text(type, in)), out);
  switch (type.kind) {
    case Is::kNull:
      out += "null";
      return;
    case Is::kBoolean:
      return append_json(in.boolean(), out);
    case Is::kInt:
    case Is::kLong:
      return append_json(in.number(), out);
    case Is::kFloat:
      return append_json(in.plain<float>(), out);
    case Is::kDouble:
      return append_json(in.plain<double>(), out);
    case Is::kBytes:
    case Is::kFixed: {
      const std::string_view bytes = in.bytes(type);
      return append_json(absl::Base64Escape({bytes.data(), bytes.size()}), out);
    }
    case Is::kString:
      return append_json_text(in.bytes(), out);
    case Is::kEnum:
      return append_json_text(in.repeated(type.names[in.index(type.names.size())]), out);
    case Is::kUnion:
      return read_as_json(*type.parts[in.index(type.parts.size())], in, out);
    default:
      break;
  }
  const auto append_part = [&](std::size_t index) {
    if (index > 0) out += ',';
    if (type.kind != Is::kArray) {
      append_json_text(type.kind == Is::kMap ? in.bytes() : in.repeated(type.names[index]), out);
      out += ':';
    }
    read_as_json(*type.parts[type.kind == Is::kRecord ? index : 0], in, out);
  };
  out += type.kind == Is::kArray ? '[' : '{';
  if (type.kind == Is::kRecord) {
    const AvroInput::Level level(in);
    for (std::size_t field = 0; field < type.parts.size(); ++field) append_part(field);
  } else {
    in.each_item(append_part);
  }
  out += type.kind == Is::kArray ? ']' : '}';
}

}  // namespace penstock::schemas
