// Decimal<N>: an exact number with 18 digits, of which N follow the point. Use it for money.
//
// A double cannot hold 0.10, so its sums drift. A Decimal<2> counts hundredths, and no operation rounds, except round().
// CSV, JSON, Parquet, Avro and PostgreSQL read and write it. They take a value of any scale, but a record fails if a digit
// would be lost: a Decimal<2> takes 1.230, and refuses 1.234. sum() gives a Decimal<N>, and mean() a double.
//
// Errors: a constructor or an operator throws Error if its result does not fit.
//
// Thread safety: it is a plain value.
//
// Example:
//
//   const penstock::Decimal<2> price("19.99");
//   const penstock::Decimal<2> tax = (price * 3 * penstock::Decimal<2>("0.19")).round<2>();  // 11.39
#pragma once

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/decimal_units.hpp"

namespace penstock {

// A number with kPlaces digits after the point. The default is 0.
template <int kPlaces>
class Decimal {
  static_assert(kPlaces >= 0 && kPlaces <= detail::kDecimalDigits, "a Decimal has 0 to 18 digits after the point");

 public:
  // The number of digits after the point.
  static constexpr int kDecimalPlaces = kPlaces;

  constexpr Decimal() = default;
  // A whole number: Decimal<2>(5) is 5.00.
  template <std::integral Whole>
  constexpr Decimal(Whole whole)  // NOLINT(google-explicit-constructor)
      : units_(detail::checked_units(detail::WideInteger{whole} * detail::power_of_ten(kPlaces), kPlaces)) {}
  // The same number with more places.
  template <int kFewer>
    requires(kFewer < kPlaces)
  constexpr Decimal(Decimal<kFewer> other)  // NOLINT(google-explicit-constructor)
      : Decimal(from_units(detail::WideInteger{other.units()} * detail::power_of_ten(kPlaces - kFewer))) {}
  // Parses a text such as "-12.50".
  explicit Decimal(std::string_view text) : units_(detail::parse_units(text, kPlaces)) {}

  // Takes a count of the last place: Decimal<2>::from_units(1250) is 12.50.
  static constexpr Decimal from_units(detail::WideInteger units) {
    Decimal result;
    result.units_ = detail::checked_units(units, kPlaces);
    return result;
  }
  // Returns the count of the last place, such as cents.
  constexpr std::int64_t units() const { return units_; }

  // Rounds to kFewer places. A half is rounded away from zero.
  template <int kFewer>
    requires(kFewer <= kPlaces)
  constexpr Decimal<kFewer> round() const {
    constexpr std::int64_t kStep = detail::power_of_ten(kPlaces - kFewer);
    return Decimal<kFewer>::from_units((units_ + (units_ < 0 ? -kStep : kStep) / 2) / kStep);
  }

  // Returns a text with all places, such as "-12.50".
  std::string to_string() const {
    std::string text;
    detail::write_units(units_, kPlaces, text);
    return text;
  }
  // Converts to a double, which may be rounded.
  explicit constexpr operator double() const {
    return static_cast<double>(units_) / static_cast<double>(detail::power_of_ten(kPlaces));
  }

  friend constexpr auto operator<=>(const Decimal&, const Decimal&) = default;
  friend constexpr Decimal operator+(Decimal a, Decimal b) { return from_units(a.units_ + b.units_); }
  friend constexpr Decimal operator-(Decimal a, Decimal b) { return from_units(a.units_ - b.units_); }
  friend constexpr Decimal operator-(Decimal a) { return from_units(-a.units_); }
  constexpr Decimal& operator+=(Decimal other) { return *this = *this + other; }
  constexpr Decimal& operator-=(Decimal other) { return *this = *this - other; }

  friend constexpr Decimal operator*(Decimal a, std::integral auto times) {
    return from_units(detail::WideInteger{a.units_} * times);
  }
  friend constexpr Decimal operator*(std::integral auto times, Decimal a) { return a * times; }
  // The product has the places of both factors.
  template <int kOther>
  friend constexpr Decimal<kPlaces + kOther> operator*(Decimal a, Decimal<kOther> b) {
    return Decimal<kPlaces + kOther>::from_units(detail::WideInteger{a.units_} * b.units());
  }

  template <class Traits>
  friend std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, Decimal number) {
    return out << number.to_string();
  }

 private:
  // The formats read and write this member through the address of the object.
  std::int64_t units_ = 0;
};

// The signature has the places, so that a restart notices if they have changed.
template <int kPlaces>
struct Codec<Decimal<kPlaces>> {
  static void encode(const Decimal<kPlaces>& number, std::string& out) {
    detail::Coder<std::int64_t>::encode(number.units(), out);
  }
  static bool decode(Decoder& in, Decimal<kPlaces>& number) {
    std::int64_t units = 0;
    if (!in.bytes(&units, sizeof units)) return false;
    if (!detail::fits_decimal(units)) return in.fail("a Decimal has more than 18 digits");
    number = Decimal<kPlaces>::from_units(units);
    return true;
  }
  static std::string signature() { return "decimal" + std::to_string(kPlaces); }
};

}  // namespace penstock

template <int kPlaces>
struct std::hash<penstock::Decimal<kPlaces>> {
  std::size_t operator()(penstock::Decimal<kPlaces> number) const noexcept {
    return std::hash<std::int64_t>()(number.units());
  }
};
