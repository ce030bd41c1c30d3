// Notices a `combine` of numbers that is not associative, such as the step `sum + x * x` of std::accumulate().
#pragma once

#include <algorithm>
#include <atomic>
#include <cmath>
#include <type_traits>

#include "penstock/detail/real.hpp"
#include "penstock/detail/reduction/tree.hpp"

namespace penstock::detail {

// Other results cannot be compared, because equal ones may differ in their order or their rounding.
template <class T, class Combine>
class AssociativityCheck {
 public:
  AssociativityCheck(const T& /*initial*/, const Combine& /*combine*/) {}
  void add(const T& /*result*/) {}
};

// The arguments are the results of the two groupings.
void warn_of_grouping(long double from_left, long double from_right);

// Combines the first results of a call in both groupings, three at a time.
template <class T, class Combine>
  requires std::is_arithmetic_v<T>
class AssociativityCheck<T, Combine> {
 public:
  AssociativityCheck(T initial, const Combine& combine) : combine_(combine), second_(initial) {}

  void add(T third) {
    constexpr int kMostResults = 8;
    if (results_ == kMostResults) return;
    if (results_++ > 0) check(third);
    first_ = second_;
    second_ = third;
  }

 private:
  T combined(T left, T right) const {
    combine_into(combine_, left, right);
    return left;
  }

  void check(T third) const {
    const T from_left = combined(combined(first_, second_), third);
    const T from_right = combined(first_, combined(second_, third));
    bool differs = from_left != from_right;
    if constexpr (std::is_floating_point_v<T>) {
      constexpr T kRounding = 1e-4F;  // relative to the largest number; `combine` may compute with floats
      const T largest = std::max({std::abs(first_), std::abs(second_), std::abs(third), std::abs(from_left)});
      differs = std::abs(from_left - from_right) > kRounding * largest &&
                magnitude_bits(static_cast<double>(from_right)) < kInfinityBits;
    }
    static std::atomic<bool> has_warned{false};  // a program may repeat the call in a loop
    if (differs && !has_warned.exchange(true))
      warn_of_grouping(static_cast<long double>(from_left), static_cast<long double>(from_right));
  }

  const Combine& combine_;
  T first_{};
  T second_;
  int results_ = 0;
};

}  // namespace penstock::detail
