// s.remove(predicate, args...): drops the elements for which predicate(x, args...) is true, and passes the others. This
// is the opposite of filter().
//
//   in   -1--2--3--4--|
//   out  -1-----3-----|      remove(x is even)
//
// The token (token.hpp) of a dropped element is released.
//
// Parameters:
// - predicate: a function bool(const T&).
// - args...: extra arguments, which the predicate receives after the element.
//
// Errors: if the predicate throws, the node's error policy handles the exception (failure.hpp); by default, emit()
// throws it.
//
// Thread safety: the predicate runs on the thread that calls emit(); only one thread at a time may call it. In a graph
// with a loop, the predicate runs on the loop's thread, and any other thread may call emit(). emit() blocks until an
// element that passes has been delivered.
//
// Example:
//
//   source.remove([](int x) { return x % 2 == 0; }).sink(print);
#pragma once

#include "penstock/nodes/filter.hpp"

namespace penstock {

template <class T>
template <class F, class... Extra>
Stream<T> Stream<T>::make_remove(F predicate, Extra... extra) const {
  constexpr bool kFits = std::is_invocable_r_v<bool, const F&, const T&, const detail::Stored<Extra>&...>;
  static_assert(kFits || !detail::Known<T>,
                "remove() needs a predicate bool(const T&) for the element type of the stream");
  if constexpr (kFits) {
    return make_filter(std::not_fn(std::move(predicate)), std::move(extra)...).named("remove");
  } else {
    return *this;
  }
}

}  // namespace penstock
