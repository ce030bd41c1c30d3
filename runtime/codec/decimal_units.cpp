// Converts between the units of a Decimal and its text.
#include "penstock/detail/codec/decimal_units.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdlib>

#include "penstock/detail/utf8.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

void refuse_long_decimal(int places) {
  throw Error("overflow: a Decimal<" + std::to_string(places) + "> holds " + std::to_string(kDecimalDigits - places) +
              " digits before the point, but the result has more. Use fewer places or a larger unit");
}

const char* read_units(std::string_view text, int places, std::int64_t& units) {
  constexpr const char* kNoDecimal = "is not a number";
  constexpr const char* kTooLong = "has more than the 18 digits of a Decimal";
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  int exponent = 0;
  if (const std::size_t letter = text.find_first_of("eE"); letter != std::string_view::npos) {
    const std::string_view digits = text.substr(letter + (text.substr(letter + 1).starts_with('+') ? 2 : 1));
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), exponent);
    if (error != std::errc() || end != digits.data() + digits.size()) return kNoDecimal;
    text = text.substr(0, letter);
  }
  const std::size_t point = std::min(text.find('.'), text.size());
  if (text.empty() || text == ".") return kNoDecimal;
  // A digit counts 10^power units. The power falls by one with each digit.
  std::int64_t power = static_cast<std::int64_t>(point) + exponent + places;
  std::int64_t sum = 0;
  const char* refusal = nullptr;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i == point) continue;
    if (text[i] < '0' || text[i] > '9') return kNoDecimal;
    --power;
    if (text[i] == '0' || refusal != nullptr) continue;
    if (power < 0) {
      refusal = "has more digits after the point than its Decimal. Give the Decimal more places";
    } else if (power >= kDecimalDigits) {
      refusal = kTooLong;
    } else {
      sum += (text[i] - '0') * power_of_ten(static_cast<int>(power));
    }
  }
  if (refusal == nullptr) units = is_negative ? -sum : sum;
  return refusal;
}

std::int64_t parse_units(std::string_view text, int places) {
  std::int64_t units = 0;
  if (const char* const why = read_units(text, places, units))
    throw Error("Decimal<" + std::to_string(places) + ">: '" + printable(text.substr(0, 60)) + "' " + why);
  return units;
}

void write_units(std::int64_t units, int places, std::string& out) {
  const auto fraction = static_cast<std::size_t>(places);
  const std::string digits = std::to_string(std::abs(units));
  if (units < 0) out += '-';
  if (digits.size() <= fraction) out.append(fraction + 1 - digits.size(), '0');
  out += digits;
  if (fraction > 0) out.insert(out.size() - fraction, 1, '.');
}

}  // namespace penstock::detail
