#include "runtime/connectors/schemas/connect_json.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "runtime/connectors/schemas/avro/plan.hpp"

namespace penstock::schemas {
namespace {

// A field that the JSON leaves out still takes a byte, so a short message could give any length of Avro.
constexpr std::size_t kLongestConvertedValue = std::size_t{64} << 20;

// Each field and item becomes a union of null, its own type and string, in this order. The last branch takes the values that
// the converter spells otherwise, such as "NaN", and a decimal that is a JSON number.
enum ConnectBranch : std::uint8_t { kNullBranch, kOwnBranch, kTextBranch };

struct ConnectType {
  std::string_view own;
  const char* avro;
};
// No type refers to another by its name, so a value has no more levels than its schema.
constexpr auto kConnectTypes = std::to_array<ConnectType>({{"int8", "int"},
                                                           {"int16", "int"},
                                                           {"int32", "int"},
                                                           {"int64", "long"},
                                                           {"float", "float"},
                                                           {"float32", "float"},
                                                           {"double", "double"},
                                                           {"float64", "double"},
                                                           {"boolean", "boolean"},
                                                           {"string", "string"},
                                                           {"bytes", "bytes"},
                                                           {"array", "array"},
                                                           {"map", "map"},
                                                           {"struct", "record"}});

nlohmann::json avro_type_of_connect(const nlohmann::json& schema, int level) {
  using Json = nlohmann::json;
  if (level > kMostLevels / 2) throw Mismatch{"its schema has too many levels"};
  const auto branches = [level](const Json& inner) {
    return Json::array({"null", avro_type_of_connect(inner, level + 1), "string"});
  };
  const auto& word = schema.at("type").get_ref<const std::string&>();
  const auto known = std::ranges::find(kConnectTypes, word, &ConnectType::own);
  if (known == kConnectTypes.end()) refuse_value(word, "is no type of Kafka Connect");
  Json type{{"type", known->avro}};
  if (const auto name = schema.find("name"); name != schema.end() && name->is_string()) type["connect.name"] = *name;
  if (const auto all = schema.find("parameters");
      all != schema.end() && all->contains("scale") && all->at("scale").is_primitive())
    type["scale"] = all->at("scale");
  if (word == "array") {
    type["items"] = branches(schema.at("items"));
  } else if (word == "map" && schema.at("keys").at("type") == "string") {
    type["values"] = branches(schema.at("values"));
  } else if (word == "map") {
    type = {{"type", "string"}, {"connect.name", "io.debezium.data.Json"}};  // It is written as an array of pairs.
  } else if (word == "struct") {
    const bool is_decimal = type.value("connect.name", "") == "io.debezium.data.VariableScaleDecimal";
    type.update({{"name", "Struct"}, {"fields", Json::array()}});
    for (const Json& field : schema.at("fields")) {
      type["fields"].push_back({{"name", field.at("field").get<std::string>()},
                                {"type", is_decimal ? avro_type_of_connect(field, level + 1) : branches(field)}});
    }
  }
  return type;
}

template <class Number>
Number number_in_json(std::string_view json) {
  Number value = 0;
  const auto [end, error] = std::from_chars(json.data(), json.data() + json.size(), value);
  if (error != std::errc() || end != json.data() + json.size())
    refuse_value(json, "does not have the type that its schema names");
  return value;
}

template <class Real>
void append_connect_real(std::string_view json, std::string& out) {
  const auto value = number_in_json<Real>(json);
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

void append_connect_branch(const AvroType& both, std::string_view json, std::string& out) {
  const AvroType& own = *both.parts[kOwnBranch];
  const bool is_quoted = json.starts_with('"');
  if (json == "null") return append_number(kNullBranch, out);
  const bool is_real = own.kind == AvroType::Kind::kFloat || own.kind == AvroType::Kind::kDouble;
  if ((own.meaning == AvroType::Meaning::kDecimal && !is_quoted) || (is_real && is_quoted)) {
    append_number(kTextBranch, out);
    return append_bytes(is_quoted ? unquoted_json(json) : std::string(json), out);
  }
  append_number(kOwnBranch, out);
  append_connect_value(own, json, out);
}

void append_connect_fields(const AvroType& record, std::string_view json, std::string& out) {
  if (!json.starts_with('{')) refuse_value(json, "is not an object");
  const detail::JsonParts parts = split_json(json);
  std::map<std::string, std::string_view> by_name;  // It stays empty while the keys have the order of the fields.
  for (std::size_t i = 0; i < record.names.size(); ++i) {
    const std::string& name = record.names[i];
    std::string_view value = "null";
    if (i < parts.keys.size() && parts.keys[i].size() == name.size() + 2 && parts.keys[i].substr(1).starts_with(name)) {
      value = parts.values[i];
    } else {
      for (std::size_t k = by_name.empty() ? 0 : parts.keys.size(); k < parts.keys.size(); ++k)
        by_name[unquoted_json(parts.keys[k])] = parts.values[k];
      if (const auto found = by_name.find(name); found != by_name.end()) value = found->second;
    }
    in_part(name, [&] { append_connect_value(*record.parts[i], value, out); });
  }
}

void append_connect_items(const AvroType& type, std::string_view json, std::string& out) {
  const bool is_map = type.kind == AvroType::Kind::kMap;
  if (!json.starts_with(is_map ? '{' : '[')) refuse_value(json, is_map ? "is not an object" : "is not an array");
  const detail::JsonParts parts = split_json(json);
  if (!parts.values.empty()) append_number(std::ssize(parts.values), out);
  for (std::size_t i = 0; i < parts.values.size(); ++i) {
    if (is_map) append_bytes(unquoted_json(parts.keys[i]), out);
    append_connect_value(*type.parts.front(), parts.values[i], out);
  }
  append_number(0, out);
}

}  // namespace

detail::JsonParts split_json(std::string_view json) {
  detail::JsonParts parts = detail::parts_of_json(json);
  if (!parts.is_complete) refuse_value(json, "is not valid JSON");
  return parts;
}

std::string unquoted_json(std::string_view json) {
  if (json.size() < 2 || !json.starts_with('"') || !json.ends_with('"')) refuse_value(json, "is not a string");
  std::string text(json.substr(1, json.size() - 2));
  if (text.find('\\') != std::string::npos || text.find('"') != std::string::npos)
    store_json(json, detail::shape_of<std::string, detail::ShapeUse::kRead>(), &text);
  return text;
}

std::shared_ptr<const WriterSchema> schema_of_connect(std::string_view json) {
  const auto schema = std::make_shared<WriterSchema>();
  try {
    schema->root = &schema->avro.add(avro_type_of_connect(nlohmann::json::parse(json), 0).dump());
  } catch (const nlohmann::json::exception&) {
    refuse_value(json, "is no schema of Kafka Connect");
  }
  return schema;
}

void append_connect_value(const AvroType& type, std::string_view json, std::string& out) {
  using Is = AvroType::Kind;
  if (out.size() > kLongestConvertedValue) throw Mismatch{"it has more than 64 MiB of values"};
  switch (type.kind) {
    case Is::kUnion:
      return append_connect_branch(type, json, out);
    case Is::kRecord:
      return append_connect_fields(type, json, out);
    case Is::kArray:
    case Is::kMap:
      return append_connect_items(type, json, out);
    case Is::kBoolean:
      if (json != "true" && json != "false") refuse_value(json, "is neither true nor false");
      out += json == "true" ? '\1' : '\0';
      return;
    case Is::kInt:
    case Is::kLong:
      return append_number(number_in_json<std::int64_t>(json), out);
    case Is::kFloat:
      return append_connect_real<float>(json, out);
    case Is::kDouble:
      return append_connect_real<double>(json, out);
    case Is::kBytes: {
      std::string bytes;
      if (!absl::Base64Unescape(unquoted_json(json), &bytes)) refuse_value(json, "is not Base64");
      return append_bytes(bytes, out);
    }
    case Is::kString:
      if (type.meaning == AvroType::Meaning::kJson && !json.starts_with('"')) return append_bytes(json, out);
      return append_bytes(unquoted_json(json), out);
    default:
      refuse_value(json, "has a type that Kafka Connect does not have");
  }
}

}  // namespace penstock::schemas
