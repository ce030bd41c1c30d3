// s.exchange(key), s.exchange(): sends each element to the shard of its key (a shuffle).
//
//   in   -a--b--a--|      in shard 0
//   in   --b--a----|      in shard 1
//   out  ------aa--a|     in shard 0
//   out  ------bb---|     in shard 1
//
// After it, windows, totals, joins and keyed nodes with that key give the results of one shard. Without a key, all elements go
// to shard 0. With one shard, or without persist(), the node only passes its elements on. It also does so for the table of
// look_up() or as_of(), because each shard reads that table whole.
//
// Elements and watermarks travel through PostgreSQL, in the transaction of a snapshot. So the node adds up to one snapshot
// interval of delay. The elements of one shard keep their order, but those of different shards mix. The watermark is the
// smallest one of all shards, and the stream ends when it has ended in all shards. Tokens (token.hpp) do not travel.
//
// If the only node after it is a window in event time or a total, the shards send partial results instead of elements. That
// needs the result of exchange() itself, so keep it in an `auto` variable. It excludes collect(), a window with late(), and
// a window whose error policy retries or has dead letters.
//
// Parameters:
// - key: a function of the element, or a pointer to a member. Equal keys must have equal members, and must not depend on the
//   process. The key and the element need an encoding (codec.hpp).
//
// Errors: if the key function throws, the node's error policy applies (failure.hpp). With several shards, persist() throws
// Error if the node has no name, is in a cycle or before event_time(), or if only one input of a join has an exchange. It
// needs a state in PostgreSQL then, and at most 64 shards. As an exception, such a job may have an event_time() after
// the node if that has any_order and a finite input.
//
// Thread safety: the key function runs on the graph's loop, and with several shards a graph without one gets default_loop().
// emit() blocks while too much shuffle data is unread. drain() does not wait for the shuffle data, but close() and run() do.
//
// Example:
//
//   hits.event_time(&Hit::time).exchange(&Hit::url).named("by_url").tumbling(1min).by(&Hit::url).count().sink(print);
#pragma once

#include <string>
#include <utility>

#include "penstock/detail/exchange/partial_results.hpp"
#include "penstock/detail/stream_class.hpp"
#include "penstock/totals.hpp"

namespace penstock {

// The result of exchange(): a Stream<T> or a DistributedStream<T>, whose aggregates let the shards send partial results.
template <class T, class Route, class Base = Stream<T>, class Where = detail::InThisProcess>
class Exchanged : public Base {
 public:
  Exchanged(const Base& stream, const Stream<T>& local, Where where = {})
      : Base(stream), elements_(local), where_{std::move(where)} {}

  // See event_time/windows.hpp.
  auto tumbling(Interval size, const EventWindowOptions& options = {}) const {
    return elements_.tumbling(size, options).placed(where_);
  }
  // See event_time/windows.hpp.
  auto hopping(Interval size, Interval step, const EventWindowOptions& options = {}) const {
    return elements_.hopping(size, step, options).placed(where_);
  }
  // See event_time/windows.hpp.
  auto session(Interval gap, const SessionOptions& options = {}) const {
    return elements_.session(gap, options).placed(where_);
  }
  // See totals.hpp.
  template <class Key = detail::OverloadedFunctionNeedsALambda>
  auto by(Key key, const TotalOptions& options = {}) const {
    return StreamTotals<T, Key, detail::AfterExchange<Route, Where>>(elements_, std::move(key), options, where_);
  }
  // See totals.hpp.
  auto total() const { return by(detail::Unkeyed()); }

  // Sets what happens to elements whose key fails: see failure.hpp. Returns the same stream.
  Exchanged on_error(ErrorPolicy policy) const {
    elements_.on_error(std::move(policy));
    return *this;
  }
  // Sets the name of the node in errors, logs and pictures. Returns the same stream.
  Exchanged named(std::string name) const {
    elements_.named(std::move(name));
    return *this;
  }

 private:
  Stream<T> elements_;
  detail::AfterExchange<Route, Where> where_;
};

template <class T>
template <class Key>
auto Stream<T>::exchange(Key key) const {
  if constexpr (detail::KeyCall<Key, T>::kFits) {
    const Stream<T> routed = handle(attach<detail::RoutingNode<T, Key>>(std::move(key)));
    return Exchanged<T, Key>(routed, routed);
  } else {
    return *this;
  }
}

template <class T>
auto Stream<T>::exchange() const {
  return exchange(detail::Unkeyed());
}

}  // namespace penstock
