// s.tumbling(size), s.hopping(size, step), s.session(gap): compute aggregates of windows in event time.
//
//   in   -1--3--5--2--6--|      the times; event_time() has a max_delay of 2
//   out  -------------3--2|      tumbling(4).count(): the times 0 to 3, then 4 to 7
//
// - tumbling(size): each element is in one window.
// - hopping(size, step): a window starts at every step, so an element can be in several. If the step is larger than the
//   size, the elements between the windows are dropped.
// - session(gap): a window ends when no element follows within the gap. An element between two sessions can merge them.
//
// The stream needs event_time() before it: see event_time.hpp. Call by(key) for separate windows for each key. Then call
// one of these, which returns a stream of WindowResult or KeyedWindowResult (window_result.hpp):
//
//   .count() .sum() .mean() .min() .max() .variance() .standard_deviation() .quantile(q)
//   .aggregate(a) .collect() .aggregate_all(several...)
//
// They work as in window.hpp. collect() gives the elements in the order of arrival; for sessions, in the order of their
// times. aggregate_all() takes several aggregates of penstock::of_window, and gives a tuple. Only collect() and quantile()
// store something for each element.
//
// A window contains the times from `start` to before `end`. It is emitted when the watermark reaches its end, or at the end
// of the stream. Results are ordered by end, and then by key. Their event time is 1 ns before the end. Empty windows are not
// emitted. A window holds the tokens (token.hpp) of its elements until it is dropped.
//
// With options.allowed_lateness, a window stays for that long after its end. Each element that still comes gives the whole
// result again, with the next revision. A merged session replaces all results of its key that it covers.
//
// An element is late if all of its windows have been dropped. For sessions, it is late if it is more than allowed_lateness
// behind the watermark. late() of the results is the stream of these elements. Without it, they are counted and logged.
//
// Parameters:
// - size, step, gap: more than 0. Size, step, offset and allowed_lateness must be multiples of the resolution of
//   event_time().
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <.
// - options: see EventWindowOptions and SessionOptions.
//
// Errors: throws Error for invalid arguments, if the elements have no event time, or after a window with allowed_lateness.
// The node's error policy (failure.hpp) applies if one of your functions throws, and to an element that would exceed
// max_windows.
//
// Thread safety: your functions run on the graph's loop or, without a loop, on the thread that calls emit(). The emit()
// that advances the watermark blocks until the results have been delivered, unless a queue is in between.
//
// Example:
//
//   using penstock::of_window;
//   hits.event_time(&Hit::time, {.max_delay = 5s}).tumbling(1min).by(&Hit::url)
//       .aggregate_all(of_window.count(), of_window.mean(&Hit::seconds), of_window.quantile(0.95, &Hit::seconds));
#pragma once

#include <functional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/nodes/window_aggregates.hpp"
#include "penstock/detail/time/grid_node.hpp"
#include "penstock/detail/time/session_node.hpp"

namespace penstock {

// Describes aggregates for aggregate_all(). It has the same functions as a window.
struct OfWindow : detail::WindowAggregates<OfWindow> {
  // A custom aggregate: see aggregates.hpp.
  template <class A, class P = std::identity>
  auto aggregate(A aggregate, P projection = {}) const {
    return detail::Measure<A, P>{std::move(aggregate), std::move(projection)};
  }
  // All elements, as a vector.
  static detail::CollectAll collect() { return {}; }
};
inline constexpr OfWindow of_window{};

// The result of tumbling(), hopping() and session(). It is not a node yet: each of its aggregates creates one.
template <class T, class Bounds, class Key = detail::Unkeyed>
class EventWindows : public detail::WindowAggregates<EventWindows<T, Bounds, Key>> {
 public:
  EventWindows(const Stream<T>& stream, const Bounds& bounds, Key key = {})
      : stream_(stream), bounds_(bounds), key_(std::move(key)) {}

  // Keeps separate windows for each key(x). `key` is a function of the element or a pointer to a member.
  template <class K = detail::OverloadedFunctionNeedsALambda>
    requires std::is_same_v<Key, detail::Unkeyed>
  auto by(K key) const {
    return EventWindows<T, Bounds, K>(stream_, bounds_, std::move(key));
  }

  // Emits the result of a custom aggregate: see aggregates.hpp. `projection` selects its input from an element.
  template <class A, class P = std::identity>
  auto aggregate(A aggregate, P projection = {}) const {
    if constexpr (detail::can_aggregate<A, P, T>()) {
      return make_node(of_window.aggregate(std::move(aggregate), std::move(projection)));
    } else {
      return detail::refused_stream();
    }
  }
  // Emits the elements, as a vector.
  auto collect() const { return make_node(detail::CollectAll()); }
  // Emits a tuple of several aggregates, such as of_window.count() and of_window.mean(&Hit::seconds).
  template <class... Several>
    requires(sizeof...(Several) > 0)
  auto aggregate_all(Several... several) const {
    return make_node(std::tuple<Several...>(std::move(several)...));
  }

 private:
  template <class Measure>
  auto make_node(Measure measure) const {
    if constexpr (detail::KeyCall<Key, T>::kFits) {
      constexpr bool kMerges = std::is_same_v<Bounds, detail::Gap>;
      using Fold = detail::Fold<T, Measure, kMerges>;
      using Node = std::conditional_t<kMerges, detail::SessionNode<T, Key, Fold>, detail::GridNode<T, Key, Fold>>;
      auto& node = stream_.template attach<Node>(bounds_, key_, Fold{std::move(measure)});
      return EventResults<typename Node::Out, T>(stream_.handle(node), &node.late());
    } else {
      return detail::refused_stream();
    }
  }

  Stream<T> stream_;
  Bounds bounds_;
  Key key_;
};

}  // namespace penstock
