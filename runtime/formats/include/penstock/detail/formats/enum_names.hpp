// Finds the names of an enum's values, so that a cell with the text "buy" can be read as Side::kBuy. C++20 has no
// reflection for that. But if a value is the argument of a function template, the compiler prints its name in
// __PRETTY_FUNCTION__. shape.hpp uses this file to describe enums.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

namespace penstock::detail {

struct EnumName {
  std::string_view name;
  int value = 0;
};

// Only the values from -1 to 126 are tried, because each costs time to compile.
inline constexpr int kLeastNamedValue = -1;
inline constexpr int kNamedValues = 128;

// Returns a name such as "kBuy", or an empty text if the value has none. The signature of this function ends like "=
// Side::kBuy]", or like "= (Side)5]" for a value without a name.
template <auto kValue>
consteval auto name_of_value() {
  const std::string_view signature = __PRETTY_FUNCTION__;
  const std::size_t end = signature.rfind(']');
  const std::size_t begin = signature.find_last_of(" :)-", end) + 1;
  const bool is_number = signature[begin] >= '0' && signature[begin] <= '9';
  return is_number ? std::string_view() : signature.substr(begin, end - begin);
}

// Returns the entry for the number kValue. It uses a bit cast, because a static_cast is no constant expression if the
// number is outside the range of an enum without a fixed underlying type.
template <class E, int kValue>
consteval EnumName enum_name() {
  using Number = std::underlying_type_t<E>;
  // The underlying type cannot hold this number.
  if constexpr (std::is_same_v<Number, bool> ? kValue != 0 && kValue != 1 : kValue < 0 && std::is_unsigned_v<Number>) {
    return {};
  } else {
    return {name_of_value<__builtin_bit_cast(E, static_cast<Number>(kValue))>(), kValue};
  }
}

// Returns an entry for each value that is tried. A value without a name has an empty one.
template <class E>
std::span<const EnumName> enum_names() {
  static constexpr auto kNames = []<int... kIndex>(std::integer_sequence<int, kIndex...>) {
    return std::array<EnumName, sizeof...(kIndex)>{enum_name<E, kLeastNamedValue + kIndex>()...};
  }(std::make_integer_sequence<int, kNamedValues>());
  return kNames;
}

}  // namespace penstock::detail
