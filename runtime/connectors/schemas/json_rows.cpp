#include "runtime/connectors/schemas/json_rows.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "runtime/connectors/schemas/avro/plan.hpp"
#include "runtime/connectors/schemas/connect_json.hpp"
#include "runtime/formats/column_binding.hpp"

namespace penstock::schemas {
namespace {

// "1234" is a number, but also the Base64 of another one.
bool may_be_base64(std::string_view text) {
  const auto is_its_letter = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '+' || c == '/' || c == '=';
  };
  return !text.empty() && text.size() % 4 == 0 && std::ranges::all_of(text, is_its_letter) && text != "Infinity";
}

// The second text is the Base64 of the first, which stands for bytes.
bool is_json_placeholder(std::string_view json) {
  return json == R"("__debezium_unavailable_value")" || json == R"("X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==")";
}

void read_json_member(std::string_view json, const Shape& whole, void* to) {
  using Is = Shape::Kind;
  const Shape& shape = whole.kind == Is::kOptional ? whole.item() : whole;
  const bool is_quoted = json.starts_with('"');
  const bool is_time = shape.kind == Is::kTime || shape.kind == Is::kDate;
  if ((is_time || shape.unit != 0) && !is_quoted && json != "null") {
    refuse_value(json,
                 "is a time whose unit only the schema has. Set value.converter.schemas.enable=true in Kafka Connect, "
                 "or make the member an integer");
  }
  if (is_quoted && shape.kind >= Is::kSigned && shape.kind <= Is::kDecimal && shape.names == nullptr &&
      may_be_base64(unquoted_json(json))) {
    refuse_value(unquoted_json(json),
                 "may be a decimal in Base64, whose scale only the schema has. Set value.converter.schemas.enable=true "
                 "or value.converter.decimal.format=NUMERIC in Kafka Connect");
  }
  // Debezium sends a column of JSON as a string.
  if (is_quoted && shape.kind > Is::kOptional && shape.kind != Is::kList)
    return store_json(unquoted_json(json), whole, to);
  store_json(json, whole, to);
}

}  // namespace

std::uint32_t read_json_row(std::string_view json, const Shape& shape, void* row, bool is_lenient) {
  if (!json.starts_with('{')) refuse_value(json, "is not an object");
  const detail::JsonParts parts = split_json(json);
  std::vector<std::string> keys(parts.keys.size());
  std::ranges::transform(parts.keys, keys.begin(), unquoted_json);
  const std::vector<std::string_view> names(keys.begin(), keys.end());
  const auto bindings = detail::bind_columns(shape.members(), names, {.last_repeat_wins = true});
  std::uint32_t missing = 0;
  for (std::size_t i = 0; i < shape.member_count; ++i) {
    const detail::MemberShape& member = shape.members()[i];
    const bool is_optional = member.shape().kind == Shape::Kind::kOptional;
    const std::string_view value = bindings[i].column ? parts.values[*bindings[i].column] : "null";
    if (is_json_placeholder(value) || (is_lenient && (!bindings[i].column || (value == "null" && !is_optional)))) {
      missing |= 1U << i;
      continue;
    }
    try {
      if (std::string doubt = bindings[i].doubt(names, "the object"); !doubt.empty()) throw Mismatch{std::move(doubt)};
      if (!bindings[i].column && !is_optional)
        throw Mismatch{"the field is missing. To allow that, make the member a std::optional"};
      read_json_member(value, member.shape(), static_cast<char*>(row) + member.offset);
    } catch (Mismatch& mismatch) {
      mismatch.within(member.name);
      if (!is_lenient) throw;
      missing |= 1U << i;
    }
  }
  return missing;
}

std::string_view json_value_of(std::string_view object, std::string_view key) {
  if (!object.starts_with('{') || object.find(key) == std::string_view::npos) return "null";
  const detail::JsonParts parts = split_json(object);
  for (std::size_t i = 0; i < parts.keys.size(); ++i) {
    if (parts.keys[i].size() == key.size() + 2 && parts.keys[i].substr(1).starts_with(key)) return parts.values[i];
  }
  return "null";
}

}  // namespace penstock::schemas
