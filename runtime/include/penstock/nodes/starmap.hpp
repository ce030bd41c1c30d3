// s.starmap(f, args...): like map(), but f receives the parts of a tuple as separate arguments: f(get<0>(x), get<1>(x),
// ..., args...).
//
//   in   -(1,2)--(3,4)--|
//   out  -3------7------|      starmap(a + b)
//
// It is useful after zip(), combine_latest() and pluck(). f may return asio::awaitable<R>, as in map().
//
// Parameters:
// - f: a function of the parts of a std::tuple, std::pair or std::array.
// - args...: extra arguments, which f receives after the parts.
//
// Errors: if f throws, the node's error policy handles the exception (failure.hpp); by default, emit() throws it.
//
// Thread safety: f runs on the thread that calls emit(); only one thread at a time may call it. In a graph with a loop,
// f runs on the loop's thread, and any other thread may call emit(). emit() blocks until the result has been delivered.
//
// Example:
//
//   prices.zip(amounts).starmap([](double price, int amount) { return price * amount; }).sink(print);
#pragma once

#include "penstock/detail/invoke.hpp"
#include "penstock/nodes/map.hpp"

namespace penstock {
namespace detail {

// Whether F takes the parts of a T only as rvalues.
template <class F, class T, class... Extra>
consteval bool takes_own_parts() {
  if constexpr (std::is_object_v<T> && !std::is_const_v<T> && requires { std::tuple_size<T>::value; }) {
    return []<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return !std::is_invocable_v<const F&, const std::tuple_element_t<kIndex, T>&..., const Extra&...> &&
             std::is_invocable_v<const F&, std::tuple_element_t<kIndex, T>..., const Extra&...>;
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else {
    return false;
  }
}

// Makes a function of a tuple from a function of its parts.
template <class F>
struct Starred {
  F function;

  // Passes const references if that compiles, as for every user function.
  template <class T, class... Extra>
    requires requires { std::tuple_size<T>::value; } && (!takes_own_parts<F, T, Extra...>())
  decltype(auto) operator()(const T& value, const Extra&... extra) const {
    return detail::apply(
        [&](const auto&... parts) -> decltype(auto) { return detail::invoke(function, parts..., extra...); }, value);
  }

  // Passes rvalues, so that the function can move the parts.
  template <class T, class... Extra>
    requires(takes_own_parts<F, T, Extra...>())
  decltype(auto) operator()(T&& value, const Extra&... extra) const {
    return detail::apply(
        [&](auto&&... parts) -> decltype(auto) {
          return detail::invoke(function, std::forward<decltype(parts)>(parts)..., extra...);
        },
        std::move(value));
  }
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
auto Stream<T>::make_starmap(F function, Extra... extra) const {
  static_assert(detail::TupleLike<T> || !detail::Known<T>,
                "starmap() needs elements like std::tuple, std::pair or std::array");
  constexpr bool kFits = detail::takes_parts<F, T, detail::Stored<Extra>...>() ||
                         detail::takes_own_parts<F, T, detail::Stored<Extra>...>();
  static_assert(kFits || !detail::TupleLike<T>,
                "this function cannot be called with the parts of the stream's tuple (and the extra "
                "arguments): compare its parameters with the tuple's types");
  if constexpr (kFits) {
    return make_map(detail::Starred<F>{std::move(function)}, std::move(extra)...).named("starmap");
  } else {
    return detail::refused_stream();
  }
}

}  // namespace penstock
