// s.delay(interval, options): emits each element `interval` after its arrival. The time between elements stays the
// same.
//
//   in   -1-2----3----|
//   out  ---1-2----3--|      delay(2)
//
// If nodes downstream are busy, later elements wait; none is dropped. The node holds the tokens (token.hpp) of its
// elements. drain() and the end of the stream wait for all of them.
//
// Parameters:
// - interval: the delay. At least 0.
// - options.limit: the number of elements that the node holds before emit() blocks. At least 1. Default: 65,536.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if the interval is negative or the limit is 0 or negative. Exceptions of nodes downstream do not
// reach emit(): the graph's error handler receives them, and the next drain() throws the first one.
//
// Thread safety: any thread except the loop's own may call emit(). emit() blocks only while the node holds
// options.limit elements.
//
// Example:
//
//   events.delay(5s).sink(process);
#pragma once

#include "penstock/detail/nodes/queue_node.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {

template <class T>
Stream<T> Stream<T>::delay(Interval interval) const {
  return delay(interval, DelayOptions{});
}

template <class T>
Stream<T> Stream<T>::delay(Interval interval, DelayOptions options) const {
  const Duration stay = interval.not_negative("delay(): the interval");
  return handle(attach<detail::QueueNode<T, true>>(options.limit.at_least(1, "delay(): limit"), options.loop, stay));
}

}  // namespace penstock
