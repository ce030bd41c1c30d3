// The aggregates that all kinds of windows offer.
#pragma once

#include <functional>
#include <utility>

#include "penstock/aggregates.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/nodes/adapted_aggregate.hpp"

namespace penstock::detail {

// Derived must have aggregate(a, projection). A projection is a function of the element, or a pointer to a member.
// Without one, the element itself is aggregated.
template <class Derived>
class WindowAggregates {
 public:
  // Emits the number of elements, as std::size_t.
  auto count() const { return make(aggregates::Count(), std::identity()); }
  // Emits the number of elements whose projection is not an empty optional, like count(column) in SQL.
  template <class P = OverloadedFunctionNeedsALambda>
  auto count(P projection) const {
    return make(CountValues(), std::move(projection));
  }
  // Emits the sum: 64-bit for integers, double for floating-point numbers, otherwise the type of the values.
  template <class P = ElementItselfOrALambda>
  auto sum(P projection = {}) const {
    return make(aggregates::Sum(), std::move(projection));
  }
  // Emits the arithmetic mean, as double.
  template <class P = ElementItselfOrALambda>
  auto mean(P projection = {}) const {
    return make(aggregates::Mean(), std::move(projection));
  }
  // Emits the smallest value, in its own type.
  template <class P = ElementItselfOrALambda>
  auto min(P projection = {}) const {
    return make(aggregates::Min(), std::move(projection));
  }
  template <class P = ElementItselfOrALambda>
  auto max(P projection = {}) const {
    return make(aggregates::Max(), std::move(projection));
  }
  template <class P = ElementItselfOrALambda>
  auto variance(P projection = {}, VarianceOptions options = {}) const {
    return make(aggregates::Variance{options.ddof.at_least(0, "variance(): ddof")}, std::move(projection));
  }
  auto variance(VarianceOptions options) const { return variance(std::identity(), options); }
  template <class P = ElementItselfOrALambda>
  auto standard_deviation(P projection = {}, VarianceOptions options = {}) const {
    return make(aggregates::StandardDeviation{{options.ddof.at_least(0, "standard_deviation(): ddof")}},
                std::move(projection));
  }
  auto standard_deviation(VarianceOptions options) const { return standard_deviation(std::identity(), options); }
  // Emits the first value: see aggregates::First for the order.
  template <class P = ElementItselfOrALambda>
  auto first(P projection = {}) const {
    return make(aggregates::First(), std::move(projection));
  }
  // Emits the last value.
  template <class P = ElementItselfOrALambda>
  auto last(P projection = {}) const {
    return make(aggregates::Last(), std::move(projection));
  }
  // Emits the quantile q, which must be between 0 and 1; 0.5 is the median. Throws Error for other values.
  template <class P = ElementItselfOrALambda>
  auto quantile(double q, P projection = {}) const {
    return make(aggregates::Quantile(q), std::move(projection));
  }
  // Emits the exact number of distinct values, as std::size_t. The window stores each of them.
  template <class P = ElementItselfOrALambda>
  auto count_distinct(P projection = {}) const {
    return make(CountDistinct(), std::move(projection));
  }
  // Emits the element with the lowest score. Of equal ones, the first.
  template <class P = OverloadedFunctionNeedsALambda>
  auto min_by(P score) const {
    return make(aggregates::Best<P, false>{std::move(score)}, std::identity());
  }
  // Emits the element with the highest score. Of equal ones, the first.
  template <class P = OverloadedFunctionNeedsALambda>
  auto max_by(P score) const {
    return make(aggregates::Best<P, true>{std::move(score)}, std::identity());
  }
  // Emits a vector of the n elements with the highest scores, the highest first. Throws Error if n is less than 1.
  template <class P = ElementItselfOrALambda>
  auto top(Size n, P score = {}) const {
    if constexpr (std::is_same_v<P, ElementItselfOrALambda>) {
      return top(n, std::identity());
    } else {
      return make(aggregates::Top<P>{n.at_least(1, "top(): n"), std::move(score)}, std::identity());
    }
  }

 private:
  template <class A, class P>
  auto make(A aggregate, P projection) const {
    const auto& self = static_cast<const Derived&>(*this);
    if constexpr (std::is_same_v<P, ElementItselfOrALambda>) {
      return self.aggregate(std::move(aggregate), std::identity());
    } else {
      return self.aggregate(std::move(aggregate), std::move(projection));
    }
  }
};

}  // namespace penstock::detail
