// Tells whether a value can be copied.
#pragma once

#include <type_traits>

namespace penstock::detail {

// Checks the elements of containers too, because std::vector<T> claims to be copyable even if T is not.
template <class T>
struct IsCopyable : std::is_copy_constructible<T> {};
template <class T>
  requires requires { typename T::value_type; } && (!std::is_same_v<typename T::value_type, T>)
struct IsCopyable<T>
    : std::bool_constant<std::is_copy_constructible_v<T> && IsCopyable<typename T::value_type>::value> {};
template <class T>
inline constexpr bool kCopyable = IsCopyable<T>::value;

}  // namespace penstock::detail
