// s.scan(f, start): another name for accumulate(), with the same parameters. Emits a running value, such as a sum.
//
//   in   -1--2--3--|
//   out  -1--3--6--|      scan(a + b)
//
// Errors: the same as for accumulate(): see accumulate.hpp.
//
// Thread safety: the same as for accumulate().
//
// Example:
//
//   prices.scan([](double sum, double price) { return sum + price; }, 0.0).sink(print);
#pragma once

#include "penstock/nodes/accumulate.hpp"

namespace penstock {

template <class T>
template <class F, class... More>
auto Stream<T>::make_scan(F function, More... more) const {
  return detail::of_kind(make_accumulate(std::move(function), std::move(more)...), "scan");
}

}  // namespace penstock
