// Aggregates a queue with any associative operation. It needs no inverse operation. So rounding errors do not add up,
// and aggregates without an inverse, such as a minimum, work too.
//
// New elements go onto the back stack, whose total is stored. Old elements leave the front stack. Each entry of the
// front stack is the total of itself and all newer entries in that stack. If the front stack is empty, the back stack
// is turned over. Each element is combined at most three times: O(1) amortised, O(n) at worst for one element. The
// algorithm is the baseline in Tangwongsan, Hirzel, Schneider: Low-latency sliding-window aggregation in worst-case
// constant time, DEBS 2017.
#pragma once

#include <cstddef>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/saved_state.hpp"

namespace penstock::detail {

// A is an aggregate of elements V (see aggregates.hpp) and is passed to each call. If it throws, nothing changes.
template <class A, class V>
class TwoStacks {
 public:
  using Partial = std::remove_cvref_t<decltype(std::declval<const A&>().of(std::declval<const V&>()))>;
  using Result = std::remove_cvref_t<decltype(std::declval<const A&>().result(std::declval<const Partial&>()))>;

  std::size_t size() const { return front_.size() + back_.size(); }

  // Adds an element, optionally removes the oldest one, and returns the result of all.
  Result append(const A& aggregate, const V& value, bool replaces_oldest) {
    Partial newest = aggregate.of(value);
    if (replaces_oldest) expose_oldest(aggregate);
    Partial back = back_total_ ? aggregate.combine(*back_total_, newest) : newest;
    const std::size_t stay = front_.size() - (replaces_oldest ? 1 : 0);
    Result result =
        stay > 0 ? aggregate.result(aggregate.combine(std::as_const(front_)[stay - 1], back)) : aggregate.result(back);
    back_.push_back(std::move(newest));
    back_total_ = std::move(back);
    if (replaces_oldest) front_.pop_back();
    return result;
  }

  // Both require that it is not empty. Returns the total of at least the dropped element.
  Partial drop_oldest(const A& aggregate) {
    expose_oldest(aggregate);
    Partial dropped = std::move(front_.back());
    front_.pop_back();
    return dropped;
  }
  Partial total(const A& aggregate) const {
    if (front_.empty()) return *back_total_;
    if (!back_total_) return front_.back();
    return aggregate.combine(front_.back(), *back_total_);
  }

  void clear() {
    front_.clear();
    back_.clear();
    back_total_.reset();
  }

  void saves(SavedState& /*saved*/, const SavedValues<Partial>& parts) {
    parts.all(front_);
    parts.all(back_);
    parts.maybe(back_total_);
  }

 private:
  void expose_oldest(const A& aggregate) {
    if (!front_.empty()) return;
    try {
      const auto& older = back_;  // a const std::vector<bool> gives bool, and no proxy
      const auto& totals = front_;
      front_.reserve(back_.size());
      for (std::size_t i = back_.size(); i-- > 0;) {
        front_.push_back(totals.empty() ? older[i] : aggregate.combine(older[i], totals.back()));
      }
    } catch (...) {
      front_.clear();
      throw;
    }
    back_.clear();
    back_total_.reset();
  }

  std::vector<Partial> front_;  // the last entry is the total of all
  std::vector<Partial> back_;   // in the order of arrival
  std::optional<Partial> back_total_;
};

}  // namespace penstock::detail
