// The aggregates of Table::by(). Unlike those of aggregates.hpp, they can take a value out again. They are exact, so a result
// depends only on the present rows, and not on the rows that have come and gone.
//
// Each has a Value that a group stores for each row, change(value, sign) with a sign of 1 or -1, and result(rows).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <type_traits>
#include <variant>

#include "penstock/aggregates.hpp"

namespace penstock::detail {

[[noreturn]] void refuse_group_sum();

// Sums integers, decimals, and durations that count in integers.
template <class V>
class WholeSum {
 public:
  using Value = V;

  void change(const V& value, int sign) { units_ += WideInteger{units_of(value)} * sign; }

  // Returns the type that aggregates::Sum has. Throws Error if the sum does not fit into it.
  auto result(std::size_t /*rows*/) const {
    if constexpr (AnyDecimal<V>) {
      return V::from_units(units_);
    } else if constexpr (kIsWholeDuration<V>) {
      return V(narrowed<typename V::rep>());
    } else {
      return narrowed<std::conditional_t<std::is_signed_v<V>, std::int64_t, std::uint64_t>>();
    }
  }
  double mean(std::size_t rows) const {
    static_assert(!kIsWholeDuration<V>, "mean() needs numbers: return count() of the duration");
    long double divisor = static_cast<long double>(rows);
    if constexpr (AnyDecimal<V>) divisor *= static_cast<long double>(power_of_ten(V::kDecimalPlaces));
    return static_cast<double>(static_cast<long double>(units_) / divisor);
  }

 private:
  static auto units_of(const V& value) {
    if constexpr (AnyDecimal<V>) {
      return value.units();
    } else if constexpr (kIsWholeDuration<V>) {
      return value.count();
    } else {
      return value;
    }
  }
  template <class Number>
  Number narrowed() const {
    if (units_ != static_cast<Number>(units_)) refuse_group_sum();
    return static_cast<Number>(units_);
  }

  WideInteger units_ = 0;
};

// Sums floating-point numbers. It only counts infinities and NaNs, because no subtraction could take them out again.
template <class V>
class RealSum {
  using R = Real<V>;
  static constexpr R kInfinity = std::numeric_limits<R>::infinity();

 public:
  using Value = V;

  void change(V value, int sign) {
    if (is_nan(value)) {
      nans_ += sign;
    } else if (value > std::numeric_limits<V>::max()) {
      highs_ += sign;
    } else if (value < std::numeric_limits<V>::lowest()) {
      lows_ += sign;
    } else {
      finite_.add(sign > 0 ? R(value) : -R(value));
    }
  }

  R result(std::size_t /*rows*/) const { return mean(1); }
  R mean(std::size_t rows) const {
    if (nans_ > 0 || (highs_ > 0 && lows_ > 0)) return kNan<R>;
    return highs_ > 0 ? kInfinity : lows_ > 0 ? -kInfinity : finite_.divided_by(static_cast<R>(rows));
  }

 private:
  ExactSum<R> finite_;
  std::int64_t nans_ = 0;
  std::int64_t highs_ = 0;
  std::int64_t lows_ = 0;
};

template <class V>
struct ReversibleSum : std::conditional_t<std::is_floating_point_v<V>, RealSum<V>, WholeSum<V>> {
  static_assert(std::is_arithmetic_v<V> || AnyDecimal<V> || kIsWholeDuration<V>,
                "sum() and mean() of a table need numbers, decimals or durations: select a member of the row, as in "
                "sum(&Order::amount)");
};

// Skips the empty values, as SQL does. The result is empty if no row has a value.
template <class V>
class ReversibleSum<std::optional<V>> {
 public:
  using Value = std::optional<V>;

  void change(const Value& value, int sign) {
    if (!value) return;
    sum_.change(*value, sign);
    values_ += static_cast<std::size_t>(sign);
  }

  auto result(std::size_t /*rows*/) const { return values_ > 0 ? std::optional(sum_.result(values_)) : std::nullopt; }
  auto mean(std::size_t /*rows*/) const { return values_ > 0 ? std::optional(sum_.mean(values_)) : std::nullopt; }

 private:
  ReversibleSum<V> sum_;
  std::size_t values_ = 0;
};

template <class V>
struct ReversibleMean : ReversibleSum<V> {
  auto result(std::size_t rows) const { return this->mean(rows); }
};

struct RowCount {
  using Value = std::monostate;

  static void change(Value /*value*/, int /*sign*/) {}
  static std::size_t result(std::size_t rows) { return rows; }
};

}  // namespace penstock::detail
