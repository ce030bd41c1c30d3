// s.pluck(part), s.pluck<I>(): emits one part of each element: an item, the value of a key, or a member.
//
//   in   -(1,a)--(2,b)--|
//   out  -a------b------|      pluck<1>()
//
// With several parts, the node emits a std::tuple of them: s.pluck(&Quote::time, &Quote::price). The parts are copied.
//
// Parameters:
// - I: the index of an item in a std::tuple, std::pair or std::array.
// - part: the index of an item in a vector or another random access range; or a key, if the elements are maps; or a
//   pointer to a member. A member function must not have parameters.
//
// Errors: throws Error if an index is negative. If an element has no such item or key, the node's error policy handles
// a std::out_of_range (failure.hpp); by default, emit() throws it.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until the part has been delivered.
//
// Example:
//
//   orders.pluck(&Order::price).sink(print);
//   rows.pluck(0).sink(print);  // the first item of each std::vector<double>
#pragma once

#include "penstock/detail/calls/plucker.hpp"
#include "penstock/nodes/map.hpp"

namespace penstock {

template <class T>
template <std::size_t... kIndices>
  requires(sizeof...(kIndices) > 0)
auto Stream<T>::pluck() const {
  if constexpr (detail::check_pluck<T, kIndices...>()) {
    return map(detail::Plucker<detail::PluckElement<kIndices>...>{}).named("pluck");
  } else {
    return detail::refused_stream();
  }
}

template <class T>
template <class... Parts>
  requires(sizeof...(Parts) > 0)
auto Stream<T>::pluck(Parts... parts) const {
  if constexpr (detail::check_pluck<T, Parts...>()) {
    return map(detail::make_plucker<T>(std::move(parts)...)).named("pluck");
  } else {
    return detail::refused_stream();
  }
}

}  // namespace penstock
