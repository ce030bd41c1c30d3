// s.buffer(n, options): puts a queue of n elements between the nodes upstream and downstream, so that emit() does not
// wait for a slow sink.
//
//   in   -1-2-3------4--|
//   out  --1---2---3---4---|      with a slow sink downstream
//
// The queue holds the tokens (token.hpp) of its elements. drain() and the end of the stream wait until it is empty. In
// a cycle, an element that comes back to the buffer enters it even if it is full, because waiting would be a deadlock.
//
// Parameters:
// - n: the size of the queue. At least 1.
// - options.loop: the event loop of the graph. A second, different loop throws LoopError. Default: the graph's loop or,
//   if it has none, default_loop().
//
// Errors: throws Error if n is 0 or negative. Exceptions of nodes downstream do not reach emit(): the graph's error
// handler receives them, and the next drain() throws the first one.
//
// Thread safety: any thread except the loop's own may call emit(). emit() returns when the element is in the queue. It
// blocks only while the queue is full.
//
// Example:
//
//   source.buffer(1000).sink(write_to_disk);
#pragma once

#include "penstock/detail/nodes/queue_node.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {

template <class T>
Stream<T> Stream<T>::buffer(Size n) const {
  return buffer(n, TimeOptions{});
}

template <class T>
Stream<T> Stream<T>::buffer(Size n, TimeOptions options) const {
  return handle(attach<detail::QueueNode<T, false>>(n.at_least(1, "buffer(): n"), options.loop));
}

}  // namespace penstock
