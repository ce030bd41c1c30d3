// After tumbling(), hopping() or session(), or for a total, the user chooses what to compute, such as sum() or
// collect(). FoldAggregates supplies these functions for all of them. Each function describes its aggregate as a
// *measure*, from which folds.hpp makes the code that computes it.
//
// To compute several aggregates at once, the user describes them with of_window:
//
//   windows.aggregate_all(of_window.count(), of_window.mean(&Hit::seconds))
#pragma once

#include <functional>
#include <tuple>
#include <utility>

#include "penstock/detail/nodes/window_aggregates.hpp"
#include "penstock/detail/time/folds.hpp"

namespace penstock {

// Describes aggregates for aggregate_all(). It has the same functions as a window.
struct OfWindow : detail::WindowAggregates<OfWindow> {
  // Describes a custom aggregate: see aggregates.hpp.
  template <class A, class P = std::identity>
  auto aggregate(A aggregate, P projection = {}) const {
    return detail::Measure<A, P>{std::move(aggregate), std::move(projection)};
  }
  // Describes a vector of all elements.
  static detail::CollectAll collect() { return {}; }
};
inline constexpr OfWindow of_window{};

namespace detail {

// A base class that gives a description of windows its functions for aggregates, such as sum() and collect(). Each of
// them passes a measure to Derived::make_node(), which adds the node to the graph.
template <class Derived, class T>
class FoldAggregates : public WindowAggregates<Derived> {
 public:
  // Emits the result of a custom aggregate: see aggregates.hpp. `projection` selects its input from an element.
  template <class A, class P = std::identity>
  auto aggregate(A aggregate, P projection = {}) const {
    if constexpr (can_aggregate<A, P, T>()) {
      return self().make_node(of_window.aggregate(std::move(aggregate), std::move(projection)));
    } else {
      return refused_stream();
    }
  }
  // Emits the elements, as a vector.
  auto collect() const { return self().make_node(CollectAll()); }
  // Emits a tuple of several aggregates, such as of_window.count() and of_window.mean(&Hit::seconds).
  template <class... Several>
    requires(sizeof...(Several) > 0)
  auto aggregate_all(Several... several) const {
    return self().make_node(std::tuple<Several...>(std::move(several)...));
  }

 private:
  const Derived& self() const { return static_cast<const Derived&>(*this); }
};

}  // namespace detail
}  // namespace penstock
