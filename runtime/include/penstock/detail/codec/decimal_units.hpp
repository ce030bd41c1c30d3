// The arithmetic and the text of a Decimal<N> (decimal.hpp), without its type. A decimal is stored as its *units*, which
// count its last place: 12.50 with two places has 1250 units. The formats use these functions too.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

__extension__ using WideInteger = __int128;

inline constexpr int kDecimalDigits = 18;

// Recognises a Decimal<N> without its header.
template <class T>
concept AnyDecimal = requires { T::kDecimalPlaces; };

// The exponent must be from 0 to 18.
constexpr std::int64_t power_of_ten(int exponent) {
  std::int64_t power = 1;
  for (; exponent > 0; --exponent) power *= 10;
  return power;
}

constexpr bool fits_decimal(WideInteger units) {
  constexpr std::int64_t kLimit = power_of_ten(kDecimalDigits);
  return units > -kLimit && units < kLimit;
}

[[noreturn]] PENSTOCK_EXPORT void refuse_long_decimal(int places);

// Throws Error if the units have more than 18 digits.
constexpr std::int64_t checked_units(WideInteger units, int places) {
  if (!fits_decimal(units)) refuse_long_decimal(places);
  return static_cast<std::int64_t>(units);
}

// Reads a plain number such as "-12.5" or "1e-2". Returns null, or the reason why it does not fit, such as "is not a number".
const char* read_units(std::string_view text, int places, std::int64_t& units);
// Does the same, but throws Error.
PENSTOCK_EXPORT std::int64_t parse_units(std::string_view text, int places);
// Appends a text with all places.
PENSTOCK_EXPORT void write_units(std::int64_t units, int places, std::string& out);

}  // namespace penstock::detail
