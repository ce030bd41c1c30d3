// Reads numbers as many countries spell them, such as 1.234,5 or ($7), and writes them in one spelling.
//
// read_number() first tries the usual spelling. For other texts, it removes a unit or a currency sign, finds the
// decimal mark, and checks the *groups*, which are the digits between thousands separators. The result is a Decimal,
// which is then stored with a check of its range. The header explains `shown` and `assumed`, the two parts of the
// evidence.
#include "runtime/formats/numbers.hpp"

#include <fast_float/fast_float.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>

#include "absl/strings/str_replace.h"

namespace penstock::detail {
namespace {

constexpr char kOtherDecimal[] = "is not a number with the mark that the option decimal names";
constexpr char kOtherCurrency[] =
    "has another currency than earlier cells of its column. To drop both signs, list them in the option units";
constexpr char kRoundedInteger[] =
    "is rounded, as a spreadsheet does with long numbers, so its last digits are lost. Save the column as text. If the "
    "digits do not matter, make the member a double";
constexpr char kGroupMark = '_';  // replaces the spaces and apostrophes that separate thousands

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool are_digits(std::string_view text) { return std::ranges::all_of(text, is_digit); }

// Whether the mark divides the digits into groups of three. In India, the groups before the last one have two.
bool is_grouped(std::string_view whole, char mark) {
  std::size_t end = whole.find(mark);
  if (end == 0 || end > 3 || whole[0] == '0' || !are_digits(whole.substr(0, end))) return false;
  while (end != std::string_view::npos) {
    whole.remove_prefix(end + 1);
    end = whole.find(mark);
    const std::string_view group = whole.substr(0, end);
    if (!are_digits(group) || !(group.size() == 3 || (group.size() == 2 && end != std::string_view::npos)))
      return false;
  }
  return true;
}

// A number without its spelling: digits x 10^exponent.
struct Decimal {
  bool is_negative = false;
  std::string digits;
  int exponent = 0;
};

// Spreadsheets write a number of twelve or more digits as 4.00638E+12, whose exponent stands for its last digits.
bool seems_rounded(const Decimal& number) {
  constexpr std::size_t kShortestRounded = 12;
  const std::size_t first = number.digits.find_first_not_of('0');
  return number.exponent > 0 && first != std::string::npos &&
         number.digits.size() - first + static_cast<std::size_t>(number.exponent) >= kShortestRounded;
}

// Removes the sign. Accountants also write a negative number as (7) or 7-.
std::string_view without_sign(std::string_view text, bool& is_negative) {
  is_negative = true;
  if (text.starts_with('(') && text.ends_with(')')) return text.substr(1, text.size() - 2);
  if (text.starts_with('-')) return text.substr(1);
  if (text.ends_with('-')) return text.substr(0, text.size() - 1);
  is_negative = false;
  return text.starts_with('+') ? text.substr(1) : text;
}

// Removes the exponent. Returns false if it is invalid.
bool take_exponent(std::string_view& text, int& exponent) {
  const std::size_t letter = text.find_first_of("eE");
  if (letter == std::string_view::npos) return true;
  std::string_view digits = text.substr(letter + 1);
  const bool is_negative = digits.starts_with('-');
  if (is_negative || digits.starts_with('+')) digits.remove_prefix(1);
  if (digits.empty() || digits.size() > 4 || !are_digits(digits)) return false;
  std::from_chars(digits.begin(), digits.end(), exponent);
  if (is_negative) exponent = -exponent;
  text = text.substr(0, letter);
  return true;
}

// Returns the decimal mark that the number suggests, or '\0'. That is its last point or comma, unless this character
// occurs twice. So 1.234.567 suggests a comma, although it has none.
char shown_mark(std::string_view number) {
  const std::size_t last = number.find_last_of(".,");
  if (last == std::string_view::npos) return '\0';
  const bool is_repeated = number.find(number[last]) != last;
  return !is_repeated ? number[last] : number[last] == '.' ? ',' : '.';
}

// Parses a number with any marks. `option` is the decimal mark of the options, or '\0'. Without that option,
// `evidence.assumed` must say what the comma in a text such as 1,234 means, or the result is kAmbiguousNumber.
// `is_fraction` says that the member is a float or a double.
Refusal parse_decimal(std::string_view given, char option, bool is_fraction, DialectEvidence& evidence, Decimal& out) {
  // First, the Unicode minus becomes -, and all kinds of spaces and apostrophes become kGroupMark.
  if (given.find(kGroupMark) != std::string_view::npos) return kNoNumber;
  const std::string plain = absl::StrReplaceAll(
      absl::string_view(given.data(), given.size()),
      {{"\u2212", "-"}, {" ", "_"}, {"\u00A0", "_"}, {"\u202F", "_"}, {"\u2009", "_"}, {"'", "_"}, {"\u2019", "_"}});
  std::string_view text = without_sign(plain, out.is_negative);
  const bool is_ambiguous = is_ambiguous_number(text);
  if (!take_exponent(text, out.exponent)) return kNoNumber;
  char mark = option != '\0' ? option : shown_mark(text);
  // In 1,234, the comma is the decimal mark if `assumed` has kComma. Otherwise it separates thousands if `assumed` has
  // kCommaGroups, and the point becomes the decimal mark. With neither bit, the text is refused. The same rules apply
  // to the point in 1.234.
  if (option == '\0' && is_ambiguous &&
      (evidence.assumed & (mark == '.' ? DialectEvidence::kPoint : DialectEvidence::kComma)) == 0) {
    const unsigned groups = mark == '.' ? DialectEvidence::kPointGroups : DialectEvidence::kCommaGroups;
    // In an integer, 1,234 suggests thousands. 1,000 does not, because it may mean 1.
    if (!is_fraction && !text.ends_with("000")) evidence.shown |= groups;
    if ((evidence.assumed & groups) == 0) return kAmbiguousNumber;
    mark = mark == '.' ? ',' : '.';
  }
  // Now the decimal mark is known. Only the digits before it may have groups.
  const std::size_t at = mark == '\0' ? text.size() : std::min(text.find(mark), text.size());
  const std::string_view whole = text.substr(0, at);
  const std::string_view fraction = text.substr(std::min(at + 1, text.size()));
  const std::size_t group = whole.find_first_of(".,_");
  if ((whole.empty() && fraction.empty()) || !are_digits(fraction) ||
      !(group == std::string_view::npos ? are_digits(whole) : is_grouped(whole, whole[group]))) {
    const bool has_other_mark = option != '\0' && text.find(option == '.' ? ',' : '.') != std::string_view::npos;
    return has_other_mark ? kOtherDecimal : kNoNumber;
  }
  if (mark != '\0' && !is_ambiguous) evidence.shown |= mark == '.' ? DialectEvidence::kPoint : DialectEvidence::kComma;
  std::ranges::copy_if(text, std::back_inserter(out.digits), is_digit);
  out.exponent -= static_cast<int>(fraction.size());
  return nullptr;
}

// Stores the number in a member. An integer is computed exactly, because a double would lose digits.
Refusal store_decimal(Decimal number, const Shape& shape, void* to) {
  if (shape.kind == Shape::Kind::kFloat || shape.kind == Shape::Kind::kDecimal) {
    const std::string text = (number.is_negative ? "-" : "") + number.digits + "e" + std::to_string(number.exponent);
    if (shape.kind == Shape::Kind::kDecimal) return store_units(text, shape, to);
    double value = 0;
    fast_float::from_chars(text.data(), text.data() + text.size(), value);
    return std::isinf(value) ? kOutOfRange : store_real(value, shape, to);
  }
  std::string& digits = number.digits;
  digits.erase(0, std::min(digits.find_first_not_of('0'), digits.size()));
  for (; number.exponent < 0 && digits.ends_with('0'); ++number.exponent) digits.pop_back();
  if (digits.empty()) return store_integer(0, shape, to);
  if (number.exponent < 0) return kNotWhole;
  // No integer of 64 bits has more than 20 digits.
  if (digits.size() + static_cast<std::size_t>(number.exponent) > 20) return kOutOfRange;
  WideInteger value = 0;
  for (const char digit : digits.append(static_cast<std::size_t>(number.exponent), '0'))
    value = value * 10 + (digit - '0');
  return store_integer(number.is_negative ? -value : value, shape, to);
}

// Accepts the usual case of a valid number: a text without a mark, or with a point that is certain to be the decimal mark, because of the
// option, `evidence.assumed` or the text itself. Returns false for other texts. Without the option, a text such as 7.5
// adds kPoint to `evidence.shown`.
bool has_certain_point(std::string_view text, char decimal, DialectEvidence& evidence) {
  const bool knows_point = decimal == '.' || (decimal == '\0' && (evidence.assumed & DialectEvidence::kPoint) != 0);
  if (!knows_point && text.find('.') != std::string_view::npos &&
      (decimal != '\0' || is_ambiguous_number(text) || text.find_first_of("eE+") != std::string_view::npos))
    return false;

  if (decimal == '\0' && (evidence.shown & DialectEvidence::kPoint) == 0 && text.find('.') != std::string_view::npos &&
      !is_ambiguous_number(text.substr(text.starts_with('+') ? 1 : 0))) {
    evidence.shown |= DialectEvidence::kPoint;
  }
  return true;
}

template <class Real>
bool read_plain_real(std::string_view text, void* to, char decimal, DialectEvidence& evidence) {
  Real value = 0;
  const auto [end, error] = fast_float::from_chars(text.begin(), text.end(), value);
  if (end != text.end() || error != std::errc() || (std::isinf(value) && is_digit(text.back()))) return false;
  if (!has_certain_point(text, decimal, evidence)) return false;
  std::memcpy(to, &value, sizeof value);
  return true;
}

// Removes the unit before or after the digits. A sign or brackets may stand outside of it, as in -$5.
bool take_unit(std::string& text, std::string_view unit) {
  const std::size_t first = text.starts_with('-') || text.starts_with('+') || text.starts_with('(') ? 1 : 0;
  const std::size_t end = text.size() - (text.ends_with('-') || text.ends_with(')') ? 1 : 0);
  if (end <= first + unit.size()) return false;
  std::string_view number = std::string_view(text).substr(first, end - first);
  const auto take = [&number](std::string_view part, bool is_before) {
    if (!(is_before ? number.starts_with(part) : number.ends_with(part))) return false;
    if (is_before) {
      number.remove_prefix(part.size());
    } else {
      number.remove_suffix(part.size());
    }
    return true;
  };
  const bool is_before = take(unit, true);
  if (!is_before && !take(unit, false)) {
    // The unit itself may end with the - or ) that was taken for a sign.
    if (end == text.size() || !text.ends_with(unit)) return false;
    text.resize(text.size() - unit.size());
    return true;
  }
  while (take(" ", is_before) || take("\u00A0", is_before) || take("\u202F", is_before)) {
  }
  text = text.substr(0, first).append(number).append(text, end);
  return true;
}

// Removes a unit or a currency sign. Returns false for a second currency in the column, because a sum of both would
// mean nothing.
//
// The bit kFirstCurrency has two meanings. In `assumed`, it allows currency signs. In `shown`, it says that the column
// has had a $, and the next four bits say the same for the other signs below. All lower bits are about other things.
bool drop_unit(std::string& text, const Spelling& spelling, DialectEvidence& evidence) {
  if (std::ranges::any_of(spelling.units, [&](const std::string& unit) { return take_unit(text, unit); })) return true;
  if ((evidence.assumed & DialectEvidence::kFirstCurrency) == 0) return true;  // currency signs are not allowed
  unsigned bit = DialectEvidence::kFirstCurrency;
  for (const std::string_view sign : {"$", "€", "£", "¥", "₹"}) {
    // This adds the sign's bit to `shown`, and tests that no other currency has its bit there. A division by
    // kFirstCurrency shifts the lower bits out, so that only those of the currencies are compared.
    if (take_unit(text, sign))
      return (evidence.shown |= bit) / DialectEvidence::kFirstCurrency == bit / DialectEvidence::kFirstCurrency;
    bit *= 2;
  }
  return true;
}

// Writes numbers with at most six decimals, such as prices, faster than to_chars(). Returns the end of the text, or
// null for other numbers. The text is the same as that of to_chars(): two numbers with at most 15 digits never are the
// same double, so no other text for this value is as short.
char* write_short_real(double value, char* to) {
  constexpr std::uint32_t kScale = 1'000'000;
  const double size = std::abs(value);
  if (!(size >= 1e-3 && size < 1e9)) return nullptr;
  const std::int64_t scaled = (static_cast<std::int64_t>(size * (2 * kScale)) + 1) / 2;  // rounds to millionths
  const auto whole = static_cast<std::uint32_t>(scaled / kScale);
  auto fraction = static_cast<std::uint32_t>(scaled % kScale);
  if (static_cast<double>(scaled) / kScale != size) return nullptr;  // it has more decimals
  if (value < 0) *to++ = '-';
  to = std::to_chars(to, to + 10, whole).ptr;
  if (fraction != 0) *to++ = '.';
  for (; fraction != 0; fraction = fraction * 10 % kScale) *to++ = static_cast<char>('0' + fraction * 10 / kScale);
  return to;
}

// Returns the digits of a number without its exponent, and without zeros at both ends.
std::string significant_digits(std::string_view number) {
  std::string digits;
  for (const char c : number.substr(0, number.find('e'))) {
    if (c >= (digits.empty() ? '1' : '0') && c <= '9') digits += c;
  }
  digits.erase(digits.find_last_not_of('0') + 1);
  return digits;
}

}  // namespace

bool has_digits_of(std::string_view text, const Shape& shape, const void* value) {
  std::array<char, 32> printed{};
  const auto print = [&](auto real) {
    std::to_chars(printed.data(), &printed.back(), real, std::chars_format::scientific);
  };
  if (shape.size == sizeof(float)) {
    print(*static_cast<const float*>(value));
  } else {
    print(*static_cast<const double*>(value));
  }
  return significant_digits(printed.data()) == significant_digits(text);
}

bool fits_float(double number) {
  std::array<char, 32> text{};
  const char* const end =
      std::to_chars(text.begin(), text.end(), static_cast<float>(number), std::chars_format::scientific).ptr;
  double printed = 0;
  std::from_chars(text.data(), end, printed);
  return printed == number || std::isnan(number);
}

bool is_ambiguous_number(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.size() < 5 || text.size() > 7) return false;
  const char mark = text[text.size() - 4];
  return (mark == '.' || mark == ',') && text.find(mark) == text.size() - 4 && is_grouped(text, mark);
}

Refusal read_number(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                    DialectEvidence& evidence) {
  const char decimal = spelling.decimal;
  const bool is_fraction = has_fractions(shape);
  if (shape.kind == Shape::Kind::kDecimal) {
    if (is_fraction && text.find_first_of("eE") == std::string_view::npos && store_units(text, shape, to) == nullptr &&
        has_certain_point(text, decimal, evidence))
      return nullptr;
  } else if (is_fraction) {
    if ((shape.size == sizeof(double) ? read_plain_real<double> : read_plain_real<float>)(text, to, decimal, evidence))
      return nullptr;
  } else {
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
    if (end == text.end() && error == std::errc()) return store_integer(value, shape, to);
  }
  Decimal number;
  DialectEvidence learned = evidence;  // a bad cell must not change how the others are read
  std::string bare(text);
  if (!drop_unit(bare, spelling, learned)) return kOtherCurrency;
  Refusal refusal = parse_decimal(bare, decimal, is_fraction, learned, number);
  if (refusal == nullptr && shape.kind != Shape::Kind::kFloat && spelling.may_be_rounded && seems_rounded(number))
    return kRoundedInteger;
  if (refusal == nullptr) refusal = store_decimal(std::move(number), shape, to);

  if (refusal == nullptr || refusal == kAmbiguousNumber) evidence = learned;
  // A cell such as 7,5 fails in a column of integers. But it shows that a comma does not separate thousands there.
  if (refusal == kNotWhole && !is_ambiguous_number(bare) && shown_mark(bare) != '\0')
    evidence.shown |= shown_mark(bare) == '.' ? DialectEvidence::kPointFraction : DialectEvidence::kCommaFraction;
  return refusal;
}

// Penstock runs only on little-endian machines, so the first bytes of a number are its low ones.
Refusal store_integer(WideInteger value, const Shape& shape, void* to) {
  if (shape.kind == Shape::Kind::kFloat) return store_real(static_cast<double>(value), shape, to);
  if (shape.kind == Shape::Kind::kDecimal) {
    if (!fits_decimal(value) || !fits_decimal(value *= power_of_ten(static_cast<int>(shape.count)))) return kOutOfRange;
  }
  const WideInteger all = WideInteger{1} << (8 * shape.size);
  const WideInteger least = shape.kind == Shape::Kind::kUnsigned ? 0 : -all / 2;
  if (value < least || value >= least + all) return kOutOfRange;
  if (shape.size == sizeof(std::int64_t)) {
    std::memcpy(to, &value, sizeof(std::int64_t));
  } else {
    std::memcpy(to, &value, shape.size);
  }
  return nullptr;
}

Refusal store_real(double value, const Shape& shape, void* to) {
  constexpr double kLargestExact = 9007199254740992.0;  // 2^53; a larger double may have lost digits
  if (shape.kind == Shape::Kind::kDecimal) {
    std::array<char, 32> text{};  // It gets the shortest digits that stand for the double.
    return store_units({text.data(), std::to_chars(text.begin(), text.end(), value).ptr}, shape, to);
  }
  if (shape.kind != Shape::Kind::kFloat) {
    if (value != std::trunc(value)) return kNotWhole;
    return std::abs(value) <= kLargestExact ? store_integer(static_cast<WideInteger>(value), shape, to) : kOutOfRange;
  }
  const auto narrow = static_cast<float>(value);
  if (shape.size == sizeof narrow && std::isinf(narrow) && !std::isinf(value)) return kOutOfRange;
  if (shape.size == sizeof narrow) {
    std::memcpy(to, &narrow, sizeof narrow);
  } else {
    std::memcpy(to, &value, sizeof value);
  }
  return nullptr;
}

WideInteger load_integer(const Shape& shape, const void* from) {
  if (std::int64_t usual = 0; shape.size == sizeof usual && shape.kind != Shape::Kind::kUnsigned) {
    std::memcpy(&usual, from, sizeof usual);
    return usual;
  }
  WideInteger value = 0;
  std::memcpy(&value, from, shape.size);
  const WideInteger all = WideInteger{1} << (8 * shape.size);
  return shape.kind != Shape::Kind::kUnsigned && value >= all / 2 ? value - all : value;
}

double load_real(const Shape& shape, const void* from) {
  return shape.size == sizeof(float) ? *static_cast<const float*>(from) : *static_cast<const double*>(from);
}

// Writes the fewest digits that read back as the same value. Everyday numbers such as 300000 and 0.0001 have no
// exponent. Large reals get one, because readers of JSON would take them for integers that do not fit.
void write_number(const Shape& shape, const void* from, std::string& out) {
  if (shape.kind == Shape::Kind::kDecimal)
    return write_units(*static_cast<const std::int64_t*>(from), static_cast<int>(shape.count), out);
  std::array<char, 48> text{};
  char* const first = text.data();
  char* const last = first + text.size();
  const auto real = [&](auto value) {
    constexpr double kMostExact = sizeof value == sizeof(float) ? 1e7 : 1e16;
    if (const double size = std::abs(value); size >= static_cast<decltype(value)>(1e-4) && size < kMostExact)
      return std::to_chars(first, last, value, std::chars_format::fixed);
    return std::abs(value) < 1e18 ? std::to_chars(first, last, value)
                                  : std::to_chars(first, last, value, std::chars_format::scientific);
  };
  const char* end = nullptr;
  if (shape.kind == Shape::Kind::kFloat) {
    const double value = load_real(shape, from);
    end = shape.size == sizeof(float) ? real(static_cast<float>(value)).ptr : write_short_real(value, first);
    if (end == nullptr) end = real(value).ptr;
  } else if (const WideInteger value = load_integer(shape, from); value < 0) {
    end = std::to_chars(first, last, static_cast<std::int64_t>(value)).ptr;
  } else {
    end = std::to_chars(first, last, static_cast<std::uint64_t>(value)).ptr;
  }
  out.append(first, static_cast<std::size_t>(end - first));
}

}  // namespace penstock::detail
