// Parses the JSON of an Avro schema. It follows version 1.12 of the specification, and knows the attributes that Kafka Connect
// and Debezium add. It does not check the rules that reading does not need, such as those for the letters of names.
#include "runtime/connectors/schemas/avro/schema.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "runtime/connectors/schemas/mismatch.hpp"

namespace penstock::schemas {
namespace {

// These are in the order of AvroType::Kind. The first eight are primitive.
constexpr std::array kKindNames{"null",   "boolean", "int",  "long",  "float", "double", "bytes",
                                "string", "fixed",   "enum", "array", "map",   "record", "union"};

struct TimeType {
  std::string_view name;  // of the logical type, or in connect.name
  AvroType::Meaning meaning;
  std::int64_t unit;
};
constexpr auto kTimeTypes = [] {
  using enum AvroType::Meaning;
  return std::to_array<TimeType>({
      {"date", kInstant, kNanosOfDay},
      {"timestamp-millis", kInstant, 1'000'000},
      {"timestamp-micros", kInstant, 1'000},
      {"timestamp-nanos", kInstant, 1},
      {"local-timestamp-millis", kInstant, 1'000'000},
      {"local-timestamp-micros", kInstant, 1'000},
      {"local-timestamp-nanos", kInstant, 1},
      {"time-millis", kLength, 1'000'000},
      {"time-micros", kLength, 1'000},
      {"org.apache.kafka.connect.data.Date", kInstant, kNanosOfDay},
      {"org.apache.kafka.connect.data.Timestamp", kInstant, 1'000'000},
      {"org.apache.kafka.connect.data.Time", kLength, 1'000'000},
      {"io.debezium.time.Date", kInstant, kNanosOfDay},
      {"io.debezium.time.Timestamp", kInstant, 1'000'000},
      {"io.debezium.time.MicroTimestamp", kInstant, 1'000},
      {"io.debezium.time.NanoTimestamp", kInstant, 1},
      {"io.debezium.time.Time", kLength, 1'000'000},
      {"io.debezium.time.MicroTime", kLength, 1'000},
      {"io.debezium.time.NanoTime", kLength, 1},
      {"io.debezium.time.MicroDuration", kLength, 1'000},
      {"io.debezium.time.NanoDuration", kLength, 1},
  });
}();

[[noreturn]] void refuse_schema(const std::string& why) { throw Mismatch{"its Avro schema is invalid: " + why}; }

}  // namespace

const AvroType& AvroType::without_null() const {
  if (kind != Kind::kUnion) return *this;
  const auto found = std::ranges::find_if(parts, [](const AvroType* branch) { return branch->kind != Kind::kNull; });
  return found != parts.end() ? **found : *this;
}

std::optional<std::size_t> AvroType::field(std::string_view name) const {
  const auto found = std::ranges::find(names, name);
  if (kind != Kind::kRecord || found == names.end()) return std::nullopt;
  return found - names.begin();
}

const char* AvroType::kind_name() const {
  return is_decimal() ? "decimal" : kKindNames.at(static_cast<std::size_t>(kind));
}

// The functions of nlohmann::json throw if an attribute is missing or has another type.
class AvroSchema::Parser {
  using Json = nlohmann::json;
  using Is = AvroType::Kind;
  using Means = AvroType::Meaning;

 public:
  explicit Parser(AvroSchema& schema) : schema_(schema) {}

  // `space` is the namespace of the enclosing named type.
  const AvroType& parse(const Json& json, const std::string& space, int level) {
    if (level > kMostLevels) refuse_schema("it has more than " + std::to_string(kMostLevels) + " levels");
    if (json.is_array()) {
      AvroType& type = add(Is::kUnion);
      for (const Json& branch : json) type.parts.push_back(&parse(branch, space, level + 1));
      return type;
    }
    const Json& word = json.is_object() ? json.at("type") : json;
    if (!word.is_string() && json.is_object()) return parse(word, space, level + 1);
    const auto& name = word.get_ref<const std::string&>();
    const auto known = std::ranges::find(kKindNames, name == "error" ? "record" : name);
    const auto kind = static_cast<Is>(known - kKindNames.begin());
    if (kind >= Is::kUnion || (kind > Is::kString && !json.is_object())) return named(name, space);
    AvroType& type = add(kind);
    type.is_empty = kind == Is::kNull;
    if (!json.is_object()) return type;
    if (kind == Is::kArray || kind == Is::kMap)
      type.parts.push_back(&parse(json.at(kind == Is::kArray ? "items" : "values"), space, level + 1));
    if (kind == Is::kFixed || kind == Is::kEnum || kind == Is::kRecord) define(json, space, level, type);
    find_meaning(json, type);
    return type;
  }

 private:
  AvroType& add(Is kind) {
    AvroType& type = schema_.types_.emplace_back();
    type.kind = kind;
    return type;
  }

  static std::string full_name(const std::string& name, const std::string& space) {
    constexpr std::size_t kLongestName = 1000;
    if (name.size() + space.size() > kLongestName) refuse_schema("a name is longer than 1000 bytes");
    return name.find('.') != std::string::npos || space.empty() ? name : space + "." + name;
  }
  static std::string text_in(const Json& json, const char* key, const std::string& otherwise = "") {
    const auto found = json.find(key);
    return found != json.end() && found->is_string() ? found->get<std::string>() : otherwise;
  }

  const AvroType& named(const std::string& name, const std::string& space) const {
    for (const std::string& full : {full_name(name, space), name}) {
      if (const auto found = schema_.by_name_.find(full); found != schema_.by_name_.end()) return *found->second;
    }
    refuse_schema("the type " + detail::quoted_start(name) + " is not defined");
  }

  // The name is known before the fields are parsed, because a record may contain itself.
  void define(const Json& json, const std::string& outer_space, int level, AvroType& type) {
    const std::string name = full_name(json.at("name").get<std::string>(), text_in(json, "namespace", outer_space));
    schema_.by_name_[name] = &type;
    if (type.kind == Is::kFixed) {
      if (!json.at("size").is_number_unsigned())
        refuse_schema("the size of " + detail::quoted_start(name) + " is invalid");
      type.size = json.at("size").get<std::size_t>();
      type.is_empty = type.size == 0;
    } else if (type.kind == Is::kEnum) {
      type.names = json.at("symbols").get<std::vector<std::string>>();
      const auto fallback = std::ranges::find(type.names, text_in(json, "default"));
      if (fallback != type.names.end()) type.default_symbol = fallback - type.names.begin();
    } else {
      const std::size_t dot = name.rfind('.');
      const std::string space = dot == std::string::npos ? "" : name.substr(0, dot);
      for (const Json& field : json.at("fields").get_ref<const Json::array_t&>()) {
        type.names.push_back(field.at("name").get<std::string>());
        const AvroType* const part = type.parts.emplace_back(&parse(field.at("type"), space, level + 1));
        if (!part->is_empty) type.stored_parts.push_back(part);
      }
      type.is_empty = type.stored_parts.empty();
      if (name.ends_with("VariableScaleDecimal")) mark_variable_decimal(type);
    }
  }

  static void mark_variable_decimal(AvroType& type) {
    if (type.kind == Is::kRecord && type.names == std::vector<std::string>{"scale", "value"} &&
        type.parts[0]->kind == Is::kInt && type.parts[1]->kind == Is::kBytes)
      type.meaning = Means::kVariableDecimal;
  }

  // As the specification demands, a logical type that is unknown or does not suit its type is ignored.
  static void find_meaning(const Json& json, AvroType& type) {
    const std::string logical = text_in(json, "logicalType");
    const std::string connect = text_in(json, "connect.name");
    const bool has_bytes = type.kind == Is::kBytes || type.kind == Is::kFixed;
    if (type.is_whole_number()) {
      const auto is_it = [&](const TimeType& each) { return each.name == logical || each.name == connect; };
      const auto time = std::ranges::find_if(kTimeTypes, is_it);
      if (time == kTimeTypes.end()) return;
      type.meaning = time->meaning;
      type.unit = time->unit;
    } else if (has_bytes && (logical == "decimal" || connect == "org.apache.kafka.connect.data.Decimal")) {
      type.meaning = Means::kDecimal;
      type.scale = scale_in(json.contains("scale")                ? json
                            : json.contains("connect.parameters") ? json.at("connect.parameters")
                                                                  : json);
    } else if (type.kind == Is::kBytes && logical == "big-decimal") {
      type.meaning = Means::kBigDecimal;
    } else if (type.kind == Is::kFixed && type.size == 16 && logical == "uuid") {
      type.meaning = Means::kUuid;
    } else if (type.kind == Is::kFixed && type.size == 12 && logical == "duration") {
      type.meaning = Means::kCalendarLength;
    } else if (type.kind == Is::kString && connect == "io.debezium.data.Json") {
      type.meaning = Means::kJson;
    } else if (connect == "io.debezium.data.VariableScaleDecimal") {
      mark_variable_decimal(type);
    }
  }

  // Kafka Connect writes its parameters as strings.
  static int scale_in(const Json& attributes) {
    const auto found = attributes.find("scale");
    if (found == attributes.end()) return 0;
    const std::string text = found->is_number() ? found->dump() : found->get<std::string>();
    int scale = 0;
    if (!absl::SimpleAtoi(text, &scale) || scale < -kLargestScale || scale > kLargestScale)
      refuse_schema("a decimal has the scale " + detail::quoted_start(text));
    return scale;
  }

  AvroSchema& schema_;
};

const AvroType& AvroSchema::add(std::string_view json) {
  try {
    return Parser(*this).parse(nlohmann::json::parse(json), "", 0);
  } catch (const nlohmann::json::exception& error) {
    const std::string_view text = error.what();
    refuse_schema(detail::quoted_start(text.substr(text.find("] ") + 2)));
  }
}

}  // namespace penstock::schemas
