// The steps that read single values of Avro. None of them rounds: a value that would lose a digit is refused.
#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstring>
#include <utility>

#include "absl/strings/escaping.h"
#include "penstock/detail/utf8.hpp"
#include "runtime/connectors/schemas/avro/plan.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::schemas {
namespace {

using detail::WideInteger;

constexpr const char* kLosesDigits = "would be rounded in its member. Give the member a more precise type";

const detail::Spelling& avro_spelling() {
  static const auto& spelling = *new detail::Spelling;
  return spelling;
}

bool holds_number(const Shape& shape) {
  return shape.kind >= Shape::Kind::kSigned && shape.kind <= Shape::Kind::kDecimal;
}
bool holds_time(const Shape& shape) { return shape.kind == Shape::Kind::kTime || shape.kind == Shape::Kind::kDate; }

// Stores the digits of an exact number.
void store_digits(const std::string& digits, const Shape& shape, void* to) {
  static const auto& with_point = *[] {
    auto* const spelling = new detail::Spelling;
    spelling->decimal = '.';
    return spelling;
  }();
  if (const detail::Refusal why = detail::read_lone_cell(digits, shape, to, with_point)) refuse_value(digits, why);
  if (shape.kind == Shape::Kind::kFloat && !detail::has_digits_of(digits, shape, to))
    refuse_value(digits, kLosesDigits);
}

// ---- numbers ----

void read_boolean(const Step& /*step*/, AvroInput& in, void* to) { *static_cast<bool*>(to) = in.boolean(); }

void read_long(const Step& /*step*/, AvroInput& in, void* to) {
  const std::int64_t value = in.number();
  std::memcpy(to, &value, sizeof value);
}

void read_integer(const Step& step, AvroInput& in, void* to) {
  const std::int64_t value = in.number();
  if (const detail::Refusal why = detail::store_integer(value, *step.shape, to))
    refuse_value(std::to_string(value), why);
  if (step.shape->kind == Shape::Kind::kFloat && static_cast<WideInteger>(detail::load_real(*step.shape, to)) != value)
    refuse_value(std::to_string(value), kLosesDigits);
}

void read_integer_as_text(const Step& step, AvroInput& in, void* to) {
  store_digits(std::to_string(in.number()), *step.shape, to);
}

template <class Real>
void read_same_real(const Step& /*step*/, AvroInput& in, void* to) {
  *static_cast<Real*>(to) = in.plain<Real>();
}

template <class Real>
void read_real(const Step& step, AvroInput& in, void* to) {
  const auto value = in.plain<Real>();
  const Shape& shape = *step.shape;
  const auto text = [&value] {
    std::string digits;
    detail::write_number(detail::shape_of<Real, detail::ShapeUse::kWrite>(), &value, digits);
    return digits;
  };
  if (shape.kind == Shape::Kind::kDecimal) return store_digits(text(), shape, to);
  if (const detail::Refusal why = detail::store_real(value, shape, to)) refuse_value(text(), why);
  if (shape.kind == Shape::Kind::kFloat && shape.size < sizeof value && static_cast<float>(value) != value &&
      !detail::fits_float(value))
    refuse_value(text(), kLosesDigits);
}

// ---- decimals ----

// The number is `bytes`, a big-endian integer in two's complement, divided by 10^scale.
struct ScaledBytes {
  std::string_view bytes;
  std::int64_t scale;
};

ScaledBytes read_scaled(const AvroType& type, AvroInput& in) {
  if (type.meaning == AvroType::Meaning::kDecimal) return {in.bytes(type), type.scale};
  if (type.meaning == AvroType::Meaning::kVariableDecimal) {
    const std::int64_t scale = in.number();
    return {in.bytes(), scale};
  }
  AvroInput inner(in.bytes());
  const ScaledBytes both{inner.bytes(), inner.number()};
  inner.expect_end();
  return both;
}

// Returns a text such as "-12.50". The division takes quadratic time, so the length has a limit.
std::string text_of_scaled(ScaledBytes number) {
  constexpr std::size_t kMostBytes = 512;
  if (number.bytes.empty() || number.bytes.size() > kMostBytes || number.scale > kLargestScale ||
      number.scale < -kLargestScale)
    throw Mismatch{"a decimal has no digits, or more than 1000"};
  std::vector<unsigned char> size(number.bytes.begin(), number.bytes.end());
  const bool is_negative = size.front() >= 0x80;
  bool carries = true;
  for (auto byte = size.rbegin(); is_negative && byte != size.rend(); ++byte) {
    *byte = static_cast<unsigned char>(~*byte + (carries ? 1 : 0));
    carries = carries && *byte == 0;
  }
  // The text is built backwards.
  std::string text(number.scale < 0 ? static_cast<std::size_t>(-number.scale) : 0, '0');
  const auto places = static_cast<std::size_t>(std::max<std::int64_t>(number.scale, 0));
  const auto is_set = [](unsigned char byte) { return byte != 0; };
  if (std::ranges::none_of(size, is_set)) text.clear();
  while (text.size() <= places || std::ranges::any_of(size, is_set)) {
    unsigned rest = 0;
    for (unsigned char& byte : size) {
      rest = rest << 8U | byte;
      byte = static_cast<unsigned char>(rest / 10);
      rest %= 10;
    }
    text += static_cast<char>('0' + rest);
  }
  if (places > 0) text.insert(places, 1, '.');
  if (is_negative) text += '-';
  return {text.rbegin(), text.rend()};
}

// Stores a short number in a Decimal without its text. Returns false for all others, and for those that do not fit.
bool store_short_decimal(ScaledBytes number, const Shape& shape, void* to) {
  if (number.bytes.empty() || number.bytes.size() > sizeof(std::int64_t) || number.scale < 0 ||
      number.scale > detail::kDecimalDigits)
    return false;
  auto bits = static_cast<std::uint64_t>(std::int64_t{static_cast<signed char>(number.bytes.front())});
  for (const char byte : number.bytes.substr(1)) bits = bits << 8U | static_cast<unsigned char>(byte);
  auto units = static_cast<std::int64_t>(bits);
  if (number.scale != shape.count) {
    const std::int64_t factor = detail::power_of_ten(static_cast<int>(std::abs(number.scale - shape.count)));
    if (number.scale < shape.count ? __builtin_mul_overflow(units, factor, &units) : units % factor != 0) return false;
    if (number.scale > shape.count) units /= factor;
  }
  *static_cast<std::int64_t*>(to) = units;
  return detail::fits_decimal(units);
}

void read_decimal(const Step& step, AvroInput& in, void* to) {
  const ScaledBytes number = read_scaled(*step.type, in);
  if (step.shape->kind != Shape::Kind::kDecimal || !store_short_decimal(number, *step.shape, to))
    store_digits(text_of_scaled(number), *step.shape, to);
}

// ---- times ----

// Stores `count` times `unit` nanoseconds in a time point, a date or a duration.
void store_time(std::int64_t count, std::int64_t unit, const Shape& shape, void* to) {
  constexpr std::int64_t kMostDays = 30'000 * 365;  // keeps the year within the range of std::chrono::year
  const std::int64_t tick = shape.kind == Shape::Kind::kDate   ? kNanosOfDay
                            : shape.kind == Shape::Kind::kTime ? shape.count
                                                               : shape.unit;
  const WideInteger nanos = WideInteger{count} * unit;
  detail::Refusal why = nullptr;
  if (shape.kind == Shape::Kind::kFloat) {
    why = detail::store_real(static_cast<double>(nanos) / static_cast<double>(tick), shape, to);
  } else if (const WideInteger ticks = unit == tick ? count : tick == 1 ? nanos : nanos / tick; ticks * tick != nanos) {
    why = kLosesDigits;
  } else if (shape.kind != Shape::Kind::kDate) {
    why = detail::store_integer(ticks, shape, to);
  } else if (ticks > kMostDays || ticks < -kMostDays) {
    why = detail::kOutOfRange;
  } else {
    *static_cast<std::chrono::year_month_day*>(to) = std::chrono::sys_days(std::chrono::days(static_cast<int>(ticks)));
  }
  if (why != nullptr) refuse_value(std::to_string(count), why);
}

void read_ticks(const Step& step, AvroInput& in, void* to) {
  store_time(in.number(), step.type->unit, *step.shape, to);
}

void read_calendar_length(const Step& step, AvroInput& in, void* to) {
  if (in.plain<std::uint32_t>() != 0) throw Mismatch{"it has months, which have no fixed length"};
  const std::int64_t days = in.plain<std::uint32_t>();
  store_time(days * 86'400'000 + in.plain<std::uint32_t>(), 1'000'000, *step.shape, to);
}

// ---- texts and bytes ----

std::string_view read_utf8(AvroInput& in) {
  const std::string_view text = in.bytes();
  unsigned char bits = 0;
  for (const char byte : text) bits |= static_cast<unsigned char>(byte);
  if (bits >= 0x80 && !detail::is_utf8(text)) refuse_value(text, "is not UTF-8");
  return text;
}

void read_string(const Step& /*step*/, AvroInput& in, void* to) {
  static_cast<std::string*>(to)->clear();
  static_cast<std::string*>(to)->append(read_utf8(in));  // faster than assign()
}

void read_string_as_cell(const Step& step, AvroInput& in, void* to) { store_text(read_utf8(in), *step.shape, to); }

void read_meaning(const Step& step, AvroInput& in, void* to) {
  *static_cast<std::string*>(to) = read_meaning_as_text(*step.type, in);
}

void read_raw_bytes(const Step& step, AvroInput& in, void* to) {
  const std::string_view bytes = in.bytes(*step.type);
  const Shape& shape = *step.shape;
  if (shape.kind == Shape::Kind::kString) {
    static_cast<std::string*>(to)->assign(bytes);
  } else if (shape.kind == Shape::Kind::kArray) {
    if (std::ssize(bytes) != shape.count) throw Mismatch{"it does not have " + std::to_string(shape.count) + " bytes"};
    std::ranges::copy(bytes, static_cast<char*>(to));
  } else {
    shape.clear(to);
    for (const char byte : bytes)
      shape.add(to, [byte](void* /*key*/, void* item) { *static_cast<char*>(item) = byte; });
  }
}

bool holds_bytes(const Shape& shape) {
  if (shape.kind != Shape::Kind::kList && shape.kind != Shape::Kind::kArray) return shape.kind == Shape::Kind::kString;
  return shape.item().size == 1 && shape.item().kind >= Shape::Kind::kChar &&
         shape.item().kind <= Shape::Kind::kUnsigned;
}

// ---- enums ----

void read_symbol_as_text(const Step& step, AvroInput& in, void* to) {
  store_text(in.repeated(step.type->names[in.index(step.type->names.size())]), *step.shape, to);
}

void read_symbol(const Step& step, AvroInput& in, void* to) {
  const std::size_t index = in.index(step.values.size());
  if (!step.values[index])
    refuse_value(step.type->names[index], "is not the name of a value up to 126 in the member's enum");
  std::memcpy(to, &*step.values[index], step.shape->size);
}

Step::Read* symbol_reader(Step& step) {
  for (const std::string& symbol : step.type->names) {
    std::int64_t value = 0;
    const bool is_known = detail::read_lone_cell(symbol, *step.shape, &value, avro_spelling()) == nullptr;
    step.values.push_back(is_known ? std::optional(value) : std::nullopt);
  }
  for (std::optional<std::int64_t>& value : step.values) {
    if (!value && step.type->default_symbol) value = step.values[*step.type->default_symbol];
  }
  return &read_symbol;
}

Step::Read* whole_number_reader(const AvroType& type, const Shape& shape) {
  const bool is_instant = type.meaning == AvroType::Meaning::kInstant;
  if (holds_time(shape)) return is_instant ? &read_ticks : nullptr;
  if (shape.unit != 0 && type.unit != 0) return &read_ticks;
  if (is_instant && shape.kind == Shape::Kind::kString) return &read_meaning;
  if (shape.kind == Shape::Kind::kSigned && shape.size == sizeof(std::int64_t)) return &read_long;
  if (holds_number(shape)) return &read_integer;
  return shape.kind < Shape::Kind::kOptional ? &read_integer_as_text : nullptr;
}

template <class Real>
Step::Read* real_reader_for(const Shape& shape) {
  if (shape.kind == Shape::Kind::kFloat && shape.size == sizeof(Real)) return &read_same_real<Real>;
  return holds_number(shape) ? &read_real<Real> : nullptr;
}

}  // namespace

void store_text(std::string_view text, const Shape& shape, void* to) {
  if (const detail::Refusal why = detail::read_lone_cell(text, shape, to, avro_spelling())) {
    refuse_value(
        text, detail::is_ambiguity(why) ? "is ambiguous. Make the member a std::string, and parse it in a map()" : why);
  }
  if (!holds_time(shape) || shape.count == 1) return;
  // The reader of cells drops the digits for which a member has no room. So read the text again with all of them.
  std::chrono::sys_time<std::chrono::nanoseconds> exact;
  const Shape& finest = detail::shape_of<decltype(exact), detail::ShapeUse::kRead>();
  const std::int64_t tick = shape.kind == Shape::Kind::kDate ? kNanosOfDay : shape.count;
  if (detail::read_lone_cell(text, finest, &exact, avro_spelling()) == nullptr &&
      exact.time_since_epoch().count() % tick != 0)
    refuse_value(text, kLosesDigits);
}

std::string read_meaning_as_text(const AvroType& type, AvroInput& in) {
  if (type.is_decimal()) return text_of_scaled(read_scaled(type, in));
  std::string text;
  if (type.meaning == AvroType::Meaning::kUuid) {
    const std::string_view bytes = in.bytes(type);
    text = absl::BytesToHexString({bytes.data(), bytes.size()});
    for (const std::size_t hyphen : {8U, 13U, 18U, 23U}) text.insert(hyphen, "-");
    return text;
  }
  const std::int64_t count = in.number();
  constexpr WideInteger kLatest = WideInteger{kNanosOfDay} * 365 * 30'000;
  if (const WideInteger nanos = WideInteger{count} * type.unit; nanos > kLatest || nanos < -kLatest)
    refuse_value(std::to_string(count), detail::kOutOfRange);
  detail::write_cell({Shape::Kind::kTime, sizeof count, type.unit}, &count, text);
  return text;
}

Step::Read* scalar_reader(Step& step) {
  using Is = AvroType::Kind;
  const AvroType& type = *step.type;
  const Shape& shape = *step.shape;
  const bool is_string = shape.kind == Shape::Kind::kString;
  if (type.is_decimal()) return holds_number(shape) || is_string ? &read_decimal : nullptr;
  if (type.meaning == AvroType::Meaning::kUuid && is_string) return &read_meaning;
  if (type.meaning == AvroType::Meaning::kCalendarLength && shape.unit != 0) return &read_calendar_length;
  switch (type.kind) {
    case Is::kBoolean:
      return shape.kind == Shape::Kind::kBool ? &read_boolean : nullptr;
    case Is::kInt:
    case Is::kLong:
      return whole_number_reader(type, shape);
    case Is::kFloat:
      return real_reader_for<float>(shape);
    case Is::kDouble:
      return real_reader_for<double>(shape);
    case Is::kBytes:
    case Is::kFixed:
      return holds_bytes(shape) ? &read_raw_bytes : nullptr;
    case Is::kString:
      return is_string ? &read_string : shape.kind < Shape::Kind::kOptional ? &read_string_as_cell : nullptr;
    case Is::kEnum:
      if (shape.names != nullptr) return symbol_reader(step);
      return detail::is_text(shape) || shape.kind == Shape::Kind::kBool ? &read_symbol_as_text : nullptr;
    default:
      return nullptr;
  }
}

}  // namespace penstock::schemas
