// s.window(n), s.window(interval): aggregates of the last elements of a distributed stream (a sliding window), such as
// mean().
//
// The aggregates are computed in the client: s.window(n).mean() does the same as s.gather().window(n).mean().scatter().
// See nodes/window.hpp for the aggregates and their results. If the elements are large, map() them to the numbers that
// the window needs first. To compute windows on the workers, use sliding_window(n) and a map().
//
// Errors: a failed element enters no window. Its error goes to the error handler, and drain() throws it. To handle
// errors in another way, write gather().on_error(policy).window(n) yourself.
//
// Thread safety: projections, key functions and aggregates run where gather() delivers, one at a time.
//
// Example:
//
//   orders.scatter().map(parse).window(1min).by(&Order::symbol).mean(&Order::price).gather().sink(print);
#pragma once

#include <functional>
#include <utility>

#include "penstock/detail/nodes/window_aggregates.hpp"
#include "penstock/distributed_stream.hpp"
#include "penstock/nodes/window.hpp"

namespace penstock {

// The result of window(...) and by(key). Each aggregate, such as mean(), returns a distributed stream. `Local` is the type
// of the local window that computes it.
template <class T, class Local>
class DistributedWindow : public detail::WindowAggregates<DistributedWindow<T, Local>> {
 public:
  DistributedWindow(DistributedStream<T> stream, Local local) : stream_(std::move(stream)), local_(std::move(local)) {}

  // Computes your own aggregate: see aggregates.hpp. `projection` selects its input from an element.
  template <class A, class P = std::identity>
  auto aggregate(A aggregate, P projection = {}) const {
    if constexpr (detail::can_aggregate<A, P, T>()) {
      const auto results = local_.aggregate(std::move(aggregate), std::move(projection));
      auto scattered = results.scatter(stream_.used_client());
      detail::downstreams_of(*results.pin()).back()->life()->set_names_upstream();
      return scattered;
    } else {
      return detail::refused_stream();
    }
  }

  // Keeps one window for each key. The key is a function of the element or a pointer to a member.
  template <class K = detail::OverloadedFunctionNeedsALambda>
  auto by(K key, KeyOptions options = {}) const {
    auto keyed = local_.by(std::move(key), options);
    return DistributedWindow<T, decltype(keyed)>(stream_, std::move(keyed));
  }

 private:
  DistributedStream<T> stream_;
  Local local_;
};

template <class T>
template <std::convertible_to<std::size_t> Number>
auto DistributedStream<T>::window(Number n) const {
  return DistributedWindow(*this, gather().window(n));
}
template <class T>
auto DistributedStream<T>::window(Interval interval, WindowOptions options) const {
  return DistributedWindow(*this, gather().window(interval, options));
}

}  // namespace penstock
