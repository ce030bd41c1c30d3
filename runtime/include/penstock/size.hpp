// Size: a number of elements, bytes or threads that a function or an option takes. Every number converts to it.
//
// Errors: a negative number throws Error. With std::size_t, it would silently become a huge one.
//
// Example:
//
//   source.partition(-2);  // throws Error: partition(): n must be at least 1, but is -2
#pragma once

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <iosfwd>
#include <limits>
#include <string_view>
#include <type_traits>
#include <utility>

#include "penstock/detail/real.hpp"

namespace penstock {

// A number of elements, bytes or threads. Negative numbers throw Error.
class Size {
 private:
  // These come first, because clang needs their definitions before the constructors that use them.
  template <class Number>
  static constexpr std::integral auto integer(const Number& number) {
    const auto plain = +number;  // also of an enumeration, or of a class that converts to a number
    if constexpr (std::is_floating_point_v<decltype(+number)>) {
      if (detail::is_nan(plain)) return std::int64_t{0};
      return plain >= 0x1p63    ? std::numeric_limits<std::int64_t>::max()
             : plain <= -0x1p63 ? std::numeric_limits<std::int64_t>::min()
                                : static_cast<std::int64_t>(plain);
    } else {
      return plain;
    }
  }

  template <std::integral Integer>
  constexpr Size(Integer integer, std::nullptr_t)
      : negative_(std::cmp_less(integer, 0)), value_(static_cast<std::size_t>(integer)) {}

 public:
  // Zero.
  constexpr Size() : Size(0, nullptr) {}
  // Accepts integers, enumerations, floating-point numbers (the fraction is dropped) and classes that convert to a
  // number.
  template <std::convertible_to<std::size_t> Number>
  constexpr Size(const Number& number) : Size(integer(number), nullptr) {}  // NOLINT: implicit by design

  // The number. Throws Error if it is negative.
  constexpr operator std::size_t() const {  // NOLINT: implicit by design
    if (negative_) refuse("a size", 0);
    return value_;
  }

  // Returns the number, or throws Error if it is less than `least`. `what` begins the message: "partition(): n". For
  // functions that take a Size.
  std::size_t at_least(std::size_t least, std::string_view what) const {
    if (negative_ || value_ < least) refuse(what, least);
    return value_;
  }

  // The same as `unsigned`. Numbers that do not fit become the largest `unsigned`.
  unsigned count_at_least(unsigned least, std::string_view what) const {
    constexpr std::size_t kMost = std::numeric_limits<unsigned>::max();
    return static_cast<unsigned>(at_least(least, what) < kMost ? value_ : kMost);
  }

  friend constexpr bool operator==(const Size&, const Size&) = default;
  friend constexpr auto operator<=>(const Size&, const Size&) = default;
  template <std::convertible_to<std::size_t> Number>
  friend constexpr bool operator==(const Size& size, const Number& number) {
    return size == Size(number);
  }
  template <std::convertible_to<std::size_t> Number>
  friend constexpr auto operator<=>(const Size& size, const Number& number) {
    return size <=> Size(number);
  }

  // These work as for std::size_t.
  template <std::convertible_to<std::size_t> Number>
  constexpr Size& operator+=(const Number& number) {
    return *this = value() + number;
  }
  template <std::convertible_to<std::size_t> Number>
  constexpr Size& operator-=(const Number& number) {
    return *this = value() - number;
  }
  template <std::convertible_to<std::size_t> Number>
  constexpr Size& operator*=(const Number& number) {
    return *this = value() * number;
  }
  template <std::convertible_to<std::size_t> Number>
  constexpr Size& operator/=(const Number& number) {
    return *this = value() / number;
  }
  constexpr Size& operator%=(std::size_t number) { return *this = value() % number; }
  constexpr Size& operator<<=(std::size_t bits) { return *this = value() << bits; }
  constexpr Size& operator>>=(std::size_t bits) { return *this = value() >> bits; }
  constexpr Size& operator&=(std::size_t bits) { return *this = value() & bits; }
  constexpr Size& operator|=(std::size_t bits) { return *this = value() | bits; }
  constexpr Size& operator^=(std::size_t bits) { return *this = value() ^ bits; }
  constexpr Size& operator++() { return *this += 1U; }
  constexpr Size& operator--() { return *this -= 1U; }
  constexpr Size operator++(int) { return std::exchange(*this, value() + 1); }
  constexpr Size operator--(int) { return std::exchange(*this, value() - 1); }
  // Reads a number, which may be negative.
  friend std::istream& operator>>(std::istream& in, Size& size);

 private:
  constexpr std::size_t value() const { return *this; }

  [[noreturn]] void refuse(std::string_view what, std::size_t least) const;

  bool negative_;  // then value_ has its two's complement
  std::size_t value_;
};

}  // namespace penstock
