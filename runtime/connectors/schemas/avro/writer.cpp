#include "runtime/connectors/schemas/avro/writer.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/detail/utf8.hpp"
#include "runtime/connectors/schemas/avro/input.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::schemas {
namespace {

using detail::Shape;

bool is_named_value(const detail::EnumName& each) { return !each.name.empty(); }
// An enum without any names, such as std::byte, is a number.
bool has_symbols(const Shape& shape) {
  return shape.names != nullptr && std::ranges::any_of(shape.names(), is_named_value);
}

bool is_byte_list(const Shape& shape) {
  return shape.kind == Shape::Kind::kList && shape.item().kind == Shape::Kind::kUnsigned && shape.item().size == 1 &&
         !has_symbols(shape.item());
}

// Returns the nanoseconds of the coarsest unit that Avro has and that is exact for a time point or a date.
std::int64_t avro_unit_of(const Shape& shape) {
  if (shape.kind == Shape::Kind::kDate || shape.count % kNanosOfDay == 0) return kNanosOfDay;
  return shape.count % 1'000'000 == 0 ? 1'000'000 : shape.count % 1'000 == 0 ? 1'000 : 1;
}

// A registry compares the names of records between the versions of a schema. A Shape has no names of types, so an inner
// type is named after the members that lead to its first use.
class SchemaWriter {
  using Json = nlohmann::ordered_json;
  using Is = Shape::Kind;

 public:
  Json describe(const Shape& shape, const std::string& name) {
    if (const auto known = names_.find(&shape); known != names_.end()) return known->second;
    if (has_symbols(shape)) return describe_enum(shape, name);
    switch (shape.kind) {
      case Is::kBool:
        return "boolean";
      case Is::kSigned:
      case Is::kUnsigned:
        return shape.size < (shape.kind == Is::kSigned ? 8 : 4) ? "int" : "long";
      case Is::kFloat:
        return shape.size == sizeof(float) ? "float" : "double";
      case Is::kDecimal:
        return {{"type", "bytes"},
                {"logicalType", "decimal"},
                {"precision", detail::kDecimalDigits},
                {"scale", shape.count}};
      case Is::kTime:
      case Is::kDate:
        return describe_time(avro_unit_of(shape));
      case Is::kOptional:
        if (shape.item().kind == Is::kOptional) throw Error("to_avro(): Avro has no optional of an optional");
        return Json::array({"null", describe(shape.item(), name)});
      case Is::kList:
      case Is::kArray:
        if (is_byte_list(shape)) return "bytes";
        return {{"type", "array"}, {"items", describe(shape.item(), name)}};
      case Is::kMap:
        return {{"type", "map"}, {"values", describe(shape.item(), name)}};
      case Is::kStruct:
      case Is::kTuple:
        return describe_record(shape, name);
      case Is::kJson:
        return {{"type", "string"}, {"connect.name", "io.debezium.data.Json"}};
      default:
        return "string";
    }
  }

 private:
  std::string define(const Shape& shape, std::string name) {
    while (!taken_.insert(name).second) name += '_';
    return names_[&shape] = name;
  }

  static Json describe_time(std::int64_t unit) {
    if (unit == kNanosOfDay) return {{"type", "int"}, {"logicalType", "date"}};
    return {{"type", "long"},
            {"logicalType", unit == 1       ? "timestamp-nanos"
                            : unit == 1'000 ? "timestamp-micros"
                                            : "timestamp-millis"}};
  }

  // The value kPaid gets the symbol Paid.
  Json describe_enum(const Shape& shape, const std::string& name) {
    Json symbols = Json::array();
    for (const detail::EnumName& each : shape.names()) {
      const bool has_k =
          each.name.size() > 1 && each.name[0] == 'k' && absl::ascii_isupper(static_cast<unsigned char>(each.name[1]));
      if (is_named_value(each)) symbols.push_back(each.name.substr(has_k ? 1 : 0));
    }
    return {{"type", "enum"}, {"name", define(shape, name)}, {"symbols", std::move(symbols)}};
  }

  // An optional member has the default null. So a version that adds one can still read the earlier messages.
  Json describe_record(const Shape& shape, const std::string& name) {
    Json record{{"type", "record"}, {"name", define(shape, name)}, {"fields", Json::array()}};
    for (const detail::MemberShape& member : shape.members()) {
      const std::string own =
          member.name.empty() ? "_" + std::to_string(record["fields"].size() + 1) : std::string(member.name);
      Json field{{"name", own}, {"type", describe(member.shape(), (name + "_").append(own))}};
      if (member.shape().kind == Is::kOptional) field["default"] = nullptr;
      record["fields"].push_back(std::move(field));
    }
    return record;
  }

  std::map<const Shape*, std::string> names_;
  std::set<std::string> taken_;
};

void append_text(std::string_view text, std::string& out) {
  if (!detail::is_utf8(text)) refuse_value(text, "is not UTF-8. For bytes, use std::vector<std::uint8_t>");
  append_bytes(text, out);
}

void append_cell(const Shape& shape, const void* value, std::string& out) {
  if (shape.kind == Shape::Kind::kString) return append_text(shape.string_in(value), out);
  std::string text;
  detail::write_cell(shape, value, text);
  append_text(text, out);
}

void append_whole(detail::WideInteger number, bool is_int, std::string& out) {
  if (number != (is_int ? static_cast<std::int32_t>(number) : static_cast<std::int64_t>(number)))
    throw Mismatch{"its value is too large for Avro"};
  append_number(static_cast<std::int64_t>(number), out);
}

void append_symbol(const Shape& shape, const void* value, std::string& out) {
  const detail::WideInteger number = detail::load_integer(shape, value);
  std::int64_t index = 0;
  for (const detail::EnumName& each : shape.names()) {
    if (!is_named_value(each)) continue;
    if (each.value == number) return append_number(index, out);
    ++index;
  }
  refuse_value(std::to_string(static_cast<std::int64_t>(number)),
               "has no name in its enum. Only the values from -1 to 126 can have one");
}

// Writes the fewest bytes that have the number and its sign, with the highest byte first.
void append_decimal(std::int64_t units, std::string& out) {
  int bytes = 1;
  while (bytes < 8 && units >> (8 * bytes - 1) != (units < 0 ? -1 : 0)) ++bytes;
  append_number(bytes, out);
  while (bytes-- > 0) out += static_cast<char>(units >> (8 * bytes));
}

void append_time(const Shape& shape, const void* value, std::string& out) {
  const std::int64_t unit = avro_unit_of(shape);
  if (shape.kind == Shape::Kind::kTime)
    return append_whole(detail::load_integer(shape, value) * (shape.count / unit), unit == kNanosOfDay, out);
  const auto& date = *static_cast<const std::chrono::year_month_day*>(value);
  if (!date.ok()) throw Mismatch{"it is no valid date. For a missing one, use a std::optional"};
  append_number(std::chrono::sys_days(date).time_since_epoch().count(), out);
}

// Writes all items as one block. Their number comes first, so it counts them before.
void append_items(const Shape& shape, const void* value, std::string& out) {
  const auto each = [&](Shape::Visit visit) {
    if (shape.each != nullptr) return shape.each(value, visit);
    for (std::size_t i = 0; std::cmp_less(i, shape.count); ++i)
      visit(nullptr, static_cast<const char*>(value) + i * shape.size);
  };
  std::int64_t count = 0;
  each([&count](const void* /*key*/, const void* /*item*/) { ++count; });
  append_number(count, out);
  if (is_byte_list(shape))
    return each([&out](const void* /*key*/, const void* item) { out += *static_cast<const char*>(item); });
  each([&](const void* key, const void* item) {
    if (key != nullptr) append_cell(shape.key(), key, out);
    append_avro(shape.item(), item, out);
  });
  if (count > 0) append_number(0, out);
}

}  // namespace

std::string avro_schema_of(const Shape& shape, const std::type_info& type) {
  // Of "shop::Total<int>", only "Total" remains.
  std::string name = detail::name_of_class(type, "");
  name.resize(std::min(name.find('<'), name.size()));
  const auto is_other = [](char c) { return !absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '_'; };
  name.erase(name.begin(), std::find_if(name.rbegin(), name.rend(), is_other).base());
  return SchemaWriter().describe(shape, name.empty() ? "Value" : name).dump();
}

void append_avro(const Shape& shape, const void* value, std::string& out) {
  using Is = Shape::Kind;
  switch (shape.kind) {
    case Is::kBool:
    case Is::kFloat:
      out.append(static_cast<const char*>(value), shape.size);
      return;
    case Is::kSigned:
    case Is::kUnsigned:
      if (has_symbols(shape)) return append_symbol(shape, value, out);
      return append_whole(detail::load_integer(shape, value), false, out);
    case Is::kDecimal:
      return append_decimal(*static_cast<const std::int64_t*>(value), out);
    case Is::kTime:
    case Is::kDate:
      return append_time(shape, value, out);
    case Is::kChar:
    case Is::kString:
      return append_cell(shape, value, out);
    case Is::kOptional: {
      const void* present = nullptr;
      shape.each(value, [&present](const void* /*key*/, const void* item) { present = item; });
      append_number(present != nullptr ? 1 : 0, out);
      if (present != nullptr) append_avro(shape.item(), present, out);
      return;
    }
    case Is::kList:
    case Is::kArray:
    case Is::kMap:
      return append_items(shape, value, out);
    case Is::kStruct:
    case Is::kTuple:
      for (const detail::MemberShape& member : shape.members())
        in_part(member.name,
                [&] { append_avro(member.shape(), static_cast<const char*>(value) + member.offset, out); });
      return;
    default:
      return append_text(shape.text(value), out);
  }
}

}  // namespace penstock::schemas
