// Gives each aggregate a name, which a window saves with its state. That lets a restart notice that the program has
// changed the aggregate, for example from min() to max(), although the saved values have the same type. Existing state
// files contain these names, so they must not change.
#pragma once

#include <string>
#include <type_traits>

#include "penstock/aggregates.hpp"
#include "penstock/detail/nodes/adapted_aggregate.hpp"

namespace penstock::detail {

// Aggregates that compute their results from the same state share a name, so a program may switch between them.
template <class A>
constexpr const char* aggregate_name(const A& /*aggregate*/) {
  return std::is_same_v<A, aggregates::Count>               ? "count"
         : std::is_same_v<A, CountValues>                   ? "count of values"
         : std::is_same_v<A, aggregates::Sum>               ? "sum"
         : std::is_same_v<A, aggregates::Mean>              ? "mean"
         : std::is_same_v<A, aggregates::Min>               ? "min"
         : std::is_same_v<A, aggregates::Max>               ? "max"
         : std::is_same_v<A, aggregates::First>             ? "first"
         : std::is_same_v<A, aggregates::Last>              ? "last"
         : std::is_same_v<A, aggregates::Variance>          ? "variance"
         : std::is_same_v<A, aggregates::StandardDeviation> ? "variance"
         : std::is_same_v<A, CountDistinct>                 ? "count_distinct"
         : std::is_same_v<A, aggregates::Quantile>          ? "quantile"
                                                            : "custom";
}
template <class P, bool kHighest>
constexpr const char* aggregate_name(const aggregates::Best<P, kHighest>& /*best*/) {
  return kHighest ? "max_by" : "min_by";
}
template <class P>
std::string aggregate_name(const aggregates::Top<P>& top) {
  return "top " + std::to_string(top.n);
}

}  // namespace penstock::detail
