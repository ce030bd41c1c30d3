// Parses the text of a PostgreSQL value into a member of the user's struct, for from_postgres(). This file implements
// read_value() and is_read_as_json() of values.hpp.
//
// In all functions, `how` is the Conversion (conversion.hpp) that was chosen for the member and its column, `shape`
// describes the member's C++ type, and `value` points to the member. Arrays and composite types arrive as JSON, which
// the server makes with to_json(). A function that returns a Refusal returns null on success, and otherwise the reason.
#include <charconv>
#include <chrono>
#include <cmath>
#include <utility>

#include "penstock/formats/json.hpp"
#include "runtime/connectors/postgres/conversion.hpp"
#include "runtime/connectors/postgres/time_text.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/json/parts.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::postgres {
namespace {

using detail::Refusal;
using detail::Shape;
using detail::WideInteger;

// Decodes a bytea, whose text is "\x" and two hex digits for each byte. Abseil has no decoder that suits both its old
// and new versions.
std::string read_bytea(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 2; i + 2 <= text.size(); i += 2) {
    unsigned char byte = 0;
    std::from_chars(text.data() + i, text.data() + i + 2, byte, 16);
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

// Reads a single value with the parser for the cells of CSV files.
Refusal read_as_cell(const Shape& shape, std::string_view text, void* value) {
  static const detail::Spelling kSpelling = [] {
    detail::Spelling spelling;
    spelling.decimal = '.';
    return spelling;
  }();
  if (shape.kind == Shape::Kind::kChar && text.find_first_not_of(' ', 1) == std::string_view::npos)
    text = text.substr(0, 1);  // char(n) pads it
  detail::DialectEvidence evidence;
  return detail::read_cell(text, shape, value, kSpelling, evidence);
}

// Reads a number, and logs a warning if a floating-point member cannot hold all of its digits.
Refusal read_as_number(const Conversion& how, const Shape& shape, std::string_view text, void* value) {
  if (how.family == ColumnType::Family::kBool) text = text.starts_with('t') ? "1" : "0";
  if (const Refusal why = read_as_cell(shape, text, value)) return why;
  if (shape.kind != Shape::Kind::kFloat || how.family == ColumnType::Family::kReal) return nullptr;
  // Parse the text again with a wider type than the member's, to see whether digits were lost.
  double number = detail::load_real(shape, value);
  if (shape.size == sizeof(float)) {
    std::from_chars(text.begin(), text.end(), number);
    if (!detail::fits_float(number)) how.rounding->log();
  } else if (how.family != ColumnType::Family::kDouble && std::isfinite(number) &&
             std::abs(number) >= kFirstInexactDouble) {
    long double precise = 0;
    std::from_chars(text.begin(), text.end(), precise);
    if (precise != number) how.rounding->log();
  }
  return nullptr;
}

// Converts nanoseconds to the member's unit, of which one tick has `tick` nanoseconds. It rounds down, and logs the
// conversion's warning if that loses something.
WideInteger ticks_in(WideInteger nanoseconds, std::int64_t tick, const Conversion& how) {
  const WideInteger rest = nanoseconds % tick;
  if (rest != 0) how.rounding->log();
  return nanoseconds / tick - (rest < 0 ? 1 : 0);
}

// Reads a time point or a date. If the member counts days, a local midnight keeps its date and is not converted to UTC.
// That suits both to_postgres(), which writes a day as midnight in UTC, and date_trunc(), which gives midnight in the
// session's zone.
Refusal read_as_time(const Conversion& how, const Shape& shape, std::string_view text, void* value) {
  // This limit keeps the year within the range of std::chrono::year.
  constexpr int kMostDays = 30'000 * 365;
  const std::optional<LocalTime> time = parse_timestamp(text);
  if (!time) return detail::kOutOfRange;
  const std::int64_t tick = shape.kind == Shape::Kind::kDate ? kDayNanoseconds : shape.count;
  const bool is_local_day = tick % kDayNanoseconds == 0 && time->clock % kDayNanoseconds == 0;
  const WideInteger ticks = ticks_in(is_local_day ? time->clock : time->clock - time->offset, tick, how);
  if (shape.kind == Shape::Kind::kTime) return detail::store_integer(ticks, shape, value);
  if (ticks > kMostDays) return detail::kOutOfRange;
  *static_cast<std::chrono::year_month_day*>(value) = std::chrono::sys_days(std::chrono::days(static_cast<int>(ticks)));
  return nullptr;
}

Refusal read_as_duration(const Conversion& how, const Shape& shape, std::string_view text, void* value) {
  const std::optional<WideInteger> length = parse_interval(text);
  if (!length) return "has no fixed length, so it is no duration";
  if (shape.kind != Shape::Kind::kFloat) return detail::store_integer(ticks_in(*length, shape.unit, how), shape, value);
  return detail::store_real(static_cast<double>(*length) / static_cast<double>(shape.unit), shape, value);
}

void read_from_json(const Conversion& how, std::string_view json, void* value);

Refusal read_as_array(const Conversion& item, const Shape& shape, std::string_view json, char* value) {
  if (!json.starts_with('[')) return "is not an array";
  const std::vector<std::string_view> parts = detail::parts_of_json(json).values;
  // A std::array has a fixed number of items. Any other list is filled item by item.
  if (shape.kind == Shape::Kind::kArray) {
    if (std::ssize(parts) != shape.count) return "has another number of items than its member";
    for (std::size_t i = 0; i < parts.size(); ++i) read_from_json(item, parts[i], value + i * shape.size);
    return nullptr;
  }
  shape.clear(value);
  for (const std::string_view part : parts)
    shape.add(value, [&](void* /*key*/, void* added) { read_from_json(item, part, added); });
  return nullptr;
}

Refusal read_as_composite(const Conversion& how, std::string_view json, char* value) {
  const std::vector<std::string_view> parts = detail::parts_of_json(json).values;
  if (!json.starts_with('{') || parts.size() != how.parts.size()) return "does not have the attributes of its type";
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (how.parts[i].shape != nullptr) read_from_json(how.parts[i], parts[i], value + how.parts[i].offset);
  }
  return nullptr;
}

Refusal read_in_form(const Conversion& how, const Shape& shape, std::string_view text, void* value) {
  using Form = Conversion::Form;
  switch (how.form) {
    case Form::kJson:
      detail::read_json(text, shape, value, nullptr);
      return nullptr;
    case Form::kNumber:
      return read_as_number(how, shape, text, value);
    case Form::kTime:
      return read_as_time(how, shape, text, value);
    case Form::kInterval:
      return read_as_duration(how, shape, text, value);
    case Form::kArray:
      return read_as_array(how.parts.front(), shape, text, static_cast<char*>(value));
    case Form::kComposite:
      return read_as_composite(how, text, static_cast<char*>(value));
    default:
      return read_as_cell(shape, text, value);
  }
}

// Reads a text, or nothing for NULL, into a member that may be a std::optional. Throws Error if it does not fit.
void read_from_text(const Conversion& how, const Shape& shape, std::optional<std::string_view> text, void* value) {
  if (shape.kind == Shape::Kind::kOptional) {
    shape.clear(value);
    if (text) shape.add(value, [&](void* /*key*/, void* item) { read_from_text(how, shape.item(), text, item); });
    return;
  }
  if (!text) throw Error("it is NULL. To allow that, make the member a std::optional");
  std::string_view content = *text;
  std::string bytes;
  if (how.family == ColumnType::Family::kBytes) content = bytes = read_bytea(content);
  if (const Refusal why = read_in_form(how, shape, content, value))
    throw Error(detail::quoted_start(content) + " " + why);
}

// Reads a value from the result of to_json(). The server puts the text of a value into a string, unless JSON has its
// type.
void read_from_json(const Conversion& how, std::string_view json, void* value) {
  const Shape& shape = plain_shape(*how.shape);
  const bool is_document = how.family == ColumnType::Family::kJson;
  // A JSON document needs no unpacking, so it goes to the JSON parser as it is.
  if (how.form == Conversion::Form::kJson && (is_document || shape.kind == Shape::Kind::kJson))
    return detail::read_json(json, *how.shape, value, nullptr);
  if (json == "null") return read_from_text(how, *how.shape, std::nullopt, value);
  if (is_cell(shape) && !is_document && (json.starts_with('[') || json.starts_with('{')))
    throw Error(detail::quoted_start(json) + " is not a single value");
  if (!json.starts_with('"')) return read_from_text(how, *how.shape, json, value);
  const auto text = parse_json<std::string>(json);
  // The two shapes differ if the member is a std::optional. A text such as "N/A" then makes it empty, unless it takes
  // texts.
  if (&shape != how.shape && is_cell(shape) && !detail::is_text(shape) && detail::means_nothing(text, shape))
    return how.shape->clear(value);
  read_from_text(how, *how.shape, text, value);
}

}  // namespace

bool is_read_as_json(const Conversion& how) {
  return !is_cell(plain_shape(*how.shape)) && how.family != ColumnType::Family::kText &&
         how.family != ColumnType::Family::kBytes;
}

void read_value(const Field& field, std::optional<std::string_view> text, void* row) {
  const Conversion& how = *field.conversion;
  void* const value = static_cast<char*>(row) + field.member->offset;
  if (text && is_read_as_json(how) && how.family != ColumnType::Family::kJson) return read_from_json(how, *text, value);
  read_from_text(how, *how.shape, text, value);
}

}  // namespace penstock::postgres
