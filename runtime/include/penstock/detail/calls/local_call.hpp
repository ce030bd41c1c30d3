// Calls a user function in a local node. The rules are those of detail/invoke.hpp, but the function may also return an
// awaitable.
#pragma once

#include <functional>
#include <type_traits>
#include <utility>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

template <class T>
struct IsAwaitable : std::false_type {};
template <class T, class Executor>
struct IsAwaitable<asio::awaitable<T, Executor>> : std::true_type {
  using Value = T;
};

// The result type of f(T, extra...). Explains at compile time why a call is not possible.
template <class F, class T, class... Extra>
using CallResult = std::remove_cvref_t<typename ElementCall<F, T, Extra...>::Raw>;

// Returns the element as a value: moved if possible, otherwise copied.
template <class T, class U>
T keep(U&& value) {
  if constexpr (std::is_constructible_v<T, U&&>) {
    return T(std::forward<U>(value));
  } else {
    throw Error("an element that cannot be copied has several downstream nodes, and one of them needs its own copy");
  }
}

// `value` is a const T& or T&&. It is copied or moved only if the function needs an rvalue.
template <class F, class U>
[[gnu::always_inline]] inline decltype(auto) call_with(const F& function, U&& value) {
  using T = std::remove_cvref_t<U>;
  if constexpr (!ElementCall<F, T>::kOk) {
    return typename ElementCall<F, T>::Raw();  // the error was reported already
  } else if constexpr (ElementCall<F, T>::kFit == Fit::kConst) {
    return detail::invoke(function, std::as_const(value));
  } else if constexpr (std::is_rvalue_reference_v<U&&>) {
    return detail::invoke(function, std::move(value));
  } else {
    return detail::invoke(function, keep<T>(value));
  }
}

}  // namespace penstock::detail
