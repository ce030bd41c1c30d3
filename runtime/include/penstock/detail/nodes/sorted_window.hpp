// A sorted window of numbers, for quantiles. Each element costs O(log n).
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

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
    return append_number(quantile, number(value), replaces_oldest).value_or(kNan<R>);
  }
  void drop_oldest(const aggregates::Quantile& quantile);
  void clear();
  void saves(SavedState& saved, const SavedValues<R>& values);

 protected:
  // The result is empty if all values in the window are.
  std::optional<R> append_number(const aggregates::Quantile& quantile, std::optional<R> value, bool replaces_oldest);
  void add(std::optional<R> value);
  std::optional<R> at(std::size_t index) const;

 private:
  struct State;

  const Owned<State> state_;
};

// The same for optional numbers. An empty one takes a position in the window, but does not count for the quantile.
template <class R>
class SortedOptionals : public SortedWindow<R> {
 public:
  using Result = std::optional<R>;
  using Partial = std::optional<R>;

  template <class V>
  Result append(const aggregates::Quantile& quantile, const std::optional<V>& value, bool replaces_oldest) {
    return this->append_number(quantile, value ? Partial(number(*value)) : Partial(), replaces_oldest);
  }
  void saves(SavedState& saved, const SavedValues<Partial>& values) {
    for (std::size_t i = 0, count = saved.count(this->size()); i < count; ++i)
      saved.is_loading() ? this->add(values.read()) : values.write(this->at(i));
  }
};

// The value at this fraction of the way between two neighbours of a sorted sequence.
double interpolate(double below, double above, double fraction);
long double interpolate(long double below, long double above, long double fraction);

extern template class SortedWindow<double>;
extern template class SortedWindow<long double>;

}  // namespace penstock::detail
