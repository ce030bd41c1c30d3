// s.timed_window_unique(interval, key, keep, options): emits the elements of each `interval` that have distinct keys,
// as a vector (a tumbling window without duplicates).
//
//   in   -1--2-1------4---|
//   out  ----------[1,2]--[4]|      every 10, Keep::kFirst
//   out  ----------[2,1]--[4]|      every 10, Keep::kLast
//
// The windows are those of timed_window(): see timed_window.hpp for their alignment, tokens and end.
//
// Parameters:
// - interval: the length of a window. More than 0.
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <. Default: the
//   element itself.
// - keep: which of several elements with one key stays in the window. Keep::kFirst drops the later ones. Keep::kLast
//   drops the earlier one and appends the later one. Default: Keep::kFirst.
// - options: as in timed_window.hpp.
//
// Errors: throws Error if the interval is 0 or negative. If key throws, the node's error policy handles the exception
// (failure.hpp), and the element is left out. The graph's error handler receives the exceptions of nodes downstream,
// and the next drain() throws the first one. They reach emit() only at options.limit.
//
// Thread safety: any thread except the loop's own may call emit(). emit() blocks only while the previous window is
// being delivered, or at options.limit.
//
// Example:
//
//   orders.timed_window_unique(1s, &Order::symbol, penstock::Keep::kLast).sink(write_orders);
#pragma once

#include "penstock/nodes/timed_window.hpp"

namespace penstock {

template <class T>
template <class Key>
Stream<std::vector<T>> Stream<T>::timed_window_unique(Interval interval, Key key, Keep keep,
                                                      TimedWindowOptions options) const {
  using Elements = detail::DistinctElements<T, Key>;
  auto& made = attach<detail::TimedWindowNode<T, Elements>>(interval.positive("timed_window_unique(): the interval"),
                                                            options, Elements(std::move(key), keep));
  return detail::of_kind(handle(made), "timed_window_unique");
}

template <class T>
template <class Key>
Stream<std::vector<T>> Stream<T>::timed_window_unique(Interval interval, Key key, TimedWindowOptions options) const {
  return timed_window_unique(interval, std::move(key), Keep::kFirst, options);
}

template <class T>
Stream<std::vector<T>> Stream<T>::timed_window_unique(Interval interval, TimedWindowOptions options) const {
  return timed_window_unique(interval, Keep::kFirst, options);
}

template <class T>
Stream<std::vector<T>> Stream<T>::timed_window_unique(Interval interval, Keep keep, TimedWindowOptions options) const {
  return timed_window_unique(interval, std::identity(), keep, options);
}

}  // namespace penstock
