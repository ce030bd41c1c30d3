// Refuses a `combine` that is not associative, such as the step `sum + x * x` of std::accumulate(). It combines the first
// results of a call in both groupings, three at a time, and compares the numbers of which they consist.
#pragma once

#include <atomic>
#include <cstddef>
#include <limits>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/calls/copyable.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/reduction/tree.hpp"

namespace penstock::detail {

// The numbers in a value, in the order of its members.
struct Numbers {
  static constexpr std::size_t kMost = 4096;  // Larger values are not compared.
  struct Number {
    long double value;
    int digits;  // of a floating-point type; 0 for an integer
  };
  std::vector<Number> all;
};

// Whether a T consists of numbers and strings. Equal values of other types, such as hash tables, may differ in their order.
template <class T, int kDepth = 6>
consteval bool is_comparable_result() {
  constexpr Kind kKind = kind_of<T>();
  if constexpr (std::is_arithmetic_v<T> || kKind == Kind::kEnum || std::is_same_v<T, std::string>) {
    return true;
  } else if constexpr (kDepth > 0 && (kKind == Kind::kFields || kKind == Kind::kTuple || kKind == Kind::kArray ||
                                      kKind == Kind::kOptional || kKind == Kind::kComplex || kKind == Kind::kDuration ||
                                      (kKind == Kind::kSequence && kIs<T, std::vector>))) {
    return []<class... Part>(Types<Part...>) {
      return (is_comparable_result<Part, kDepth - 1>() && ...);
    }(typename Coder<T>::Parts());
  } else {
    return false;
  }
}

// Appends the numbers of a value. It stops soon after Numbers::kMost.
template <class T>
void add_numbers([[maybe_unused]] const T& value, [[maybe_unused]] Numbers& out) {
  constexpr Kind kKind = kind_of<T>();
  [[maybe_unused]] const auto add_each = [&](const auto&... part) { (detail::add_numbers(part, out), ...); };
  if constexpr (std::is_arithmetic_v<T>) {
    out.all.push_back({static_cast<long double>(value), std::is_integral_v<T> ? 0 : std::numeric_limits<T>::digits});
  } else if constexpr (kKind == Kind::kFields) {
    detail::visit_encoded_fields(value, add_each);
  } else if constexpr (kKind == Kind::kTuple) {
    detail::apply(add_each, value);
  } else if constexpr (kKind == Kind::kOptional) {
    if (value) add_each(*value);
  } else if constexpr (kKind == Kind::kComplex) {
    add_each(value.real(), value.imag());
  } else if constexpr (kKind == Kind::kDuration) {
    add_each(value.count());
  } else if constexpr (kKind == Kind::kArray || kIs<T, std::vector>) {
    for (const typename Coder<T>::Element& part : value) {
      if (out.all.size() > Numbers::kMost) return;
      add_each(part);
    }
  }
}

// Collects the evidence of one call.
class GroupingJudge {
 public:
  bool wants_more() const;
  // Takes the next value, and returns whether it and the two before it are worth a comparison.
  bool add(Numbers value);
  // The arguments are ab, (ab)c, bc and a(bc) for the last three values.
  void compare(const Numbers& first_two, const Numbers& from_left, const Numbers& last_two, const Numbers& from_right);
  // Throws Error if rounding cannot explain the differences.
  void decide() const;
  // Whether the comparisons have been costly, because the values have many numbers.
  bool has_large_values() const;

 private:
  std::vector<Numbers> last_;  // at most three
  int values_ = 0;
  int comparisons_ = 0;
  int differences_ = 0;
  bool has_rounding_ = false;
  std::pair<long double, long double> example_;
};

template <class T, class Combine>
class AssociativityCheck {
 public:
  AssociativityCheck(const T& /*initial*/, const Combine& /*combine*/) {}
  void add(const T& /*result*/) {}
  void finish() {}
};

template <class T, class Combine>
  requires(is_comparable_result<T>() && kCopyable<T> && !std::is_same_v<T, std::string>)
class AssociativityCheck<T, Combine> {
 public:
  AssociativityCheck(const T& initial, const Combine& combine) : combine_(combine) { add(initial); }

  // Throws Error as soon as the results show that `combine` is not associative.
  void add(const T& third) {
    if (!judge_.wants_more() || large_calls.load(std::memory_order_relaxed) >= kMostLargeCalls) return;
    if (judge_.add(numbers_of(third))) compare(third);
    if (!judge_.wants_more()) return judge_.decide();
    if (second_) first_.emplace(std::move(*second_));
    second_.emplace(third);
  }
  // Call it after the last result. It throws as add() does.
  void finish() {
    judge_.decide();
    if (judge_.has_large_values()) ++large_calls;
  }

 private:
  // A program may repeat a short call in a loop, so only its first calls pay for comparing large values.
  static constexpr int kMostLargeCalls = 4;
  static inline std::atomic<int> large_calls{0};

  static Numbers numbers_of(const T& value) {
    Numbers numbers;
    detail::add_numbers(value, numbers);
    return numbers;
  }
  T combined(T left, T right) const {
    combine_into(combine_, left, right);
    return left;
  }
  void compare(const T& third) {
    try {
      const T first_two = combined(*first_, *second_);
      const T last_two = combined(*second_, third);
      judge_.compare(numbers_of(first_two), numbers_of(combined(first_two, third)), numbers_of(last_two),
                     numbers_of(combined(*first_, last_two)));
    } catch (...) {  // A checked sum may overflow in a grouping that the call does not need
    }
  }

  const Combine& combine_;
  GroupingJudge judge_;
  std::optional<T> first_;
  std::optional<T> second_;
};

}  // namespace penstock::detail
