// A sorted window of numbers, for quantiles. Each element costs O(log n).
#pragma once

#include <cstddef>
#include <memory>

#include "penstock/aggregates.hpp"
#include "penstock/detail/owned.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// Replaces TwoStacks for aggregates::Quantile. R is double or long double. NaNs are only counted, because they have no
// order.
template <class R>
class SortedWindow {
 public:
  using Result = R;
  using Partial = R;

  SortedWindow();
  ~SortedWindow();
  SortedWindow(const SortedWindow&) = delete;
  SortedWindow& operator=(const SortedWindow&) = delete;

  std::size_t size() const;
  template <class V>
  R append(const aggregates::Quantile& quantile, const V& value, bool replaces_oldest) {
    return append_number(quantile, number(value), replaces_oldest);
  }
  void drop_oldest(const aggregates::Quantile& quantile);
  void clear();
  void saves(SavedState& saved, const SavedValues<R>& values);

 private:
  struct State;

  R append_number(const aggregates::Quantile& quantile, R value, bool replaces_oldest);

  const Owned<State> state_;
};

// The value at this fraction of the way between two neighbours of a sorted sequence.
double interpolate(double below, double above, double fraction);
long double interpolate(long double below, long double above, long double fraction);

extern template class SortedWindow<double>;
extern template class SortedWindow<long double>;

}  // namespace penstock::detail
