// Tests of floating-point numbers that keep their meaning with -ffast-math. That option lets the compiler assume that no
// number is NaN, infinite or -0.0, and the program's options apply to Penstock's templates too.
#pragma once

#include <bit>
#include <cstdint>
#include <type_traits>

namespace penstock::detail {

// Returns the bits of a number without its sign. The compiler cannot tell where they come from.
inline std::uint64_t magnitude_bits(double number) {
  auto bits = std::bit_cast<std::uint64_t>(number);
  asm("" : "+r"(bits));
  return bits << 1U >> 1U;
}

inline constexpr std::uint64_t kInfinityBits = 0x7FF0'0000'0000'0000;

// Returns false for all types that are not floating-point types.
template <class V>
constexpr bool is_nan([[maybe_unused]] const V& value) {
  if constexpr (std::is_floating_point_v<V>) {
    if (__FINITE_MATH_ONLY__ && !std::is_constant_evaluated()) {
      return magnitude_bits(static_cast<double>(value)) > kInfinityBits;
    }
    return value != value;  // NOLINT(misc-redundant-expression): only NaN differs from itself
  }
  return false;
}

// Turns -0.0 into 0.0, and keeps all other numbers.
template <class R>
R without_sign_of_zero(R number) {
  // A tiny long double has the bits of zero as a double.
  if (magnitude_bits(static_cast<double>(number)) != 0 || number != 0) return number;
  const volatile R zero = 0;  // otherwise the compiler may return `number`
  return zero;
}

}  // namespace penstock::detail
