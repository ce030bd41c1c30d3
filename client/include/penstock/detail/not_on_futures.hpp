// The members of Stream<T> that a DistributedStream<T> cannot have. Calling them gives a compiler error that explains
// why.
#pragma once

#include <string>
#include <utility>

#include "penstock/detail/distributed_parts.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "penstock/stream.hpp"

namespace penstock::detail {

template <class T>
class NotOnFutures : public RemoteStream {
 public:
  explicit NotOnFutures(RemoteStream stream) : RemoteStream(std::move(stream)) {
    set_element_signature(&stored_signature<T>);
  }

  template <class Policy>
  DistributedStream<T> on_error(const Policy&) const {
    static_assert(kNever<Policy>,
                  "errors of a distributed stream arrive at gather(): call on_error() after gather(), or "
                  "with({.retries = n}) here");
    return this_stream();
  }
  template <class... Arguments>
  Sink sink(const Arguments&...) const {
    static_assert(kNever<Sink, Arguments...>,
                  "sink() runs in this process, but the elements are on workers: call gather() first");
    return Sink(hold_, &node());
  }
  template <class U = T>
  VectorSink<U> sink_to_vector() const {
    static_assert(kNever<U>,
                  "sink_to_vector() runs in this process, but the elements are on workers: call gather() first");
    return this_stream().gather().sink_to_vector();
  }
  template <class U = T>
  Sink sink_to_textfile(const std::string&, TextFileOptions = {}) const {
    static_assert(kNever<U>,
                  "sink_to_textfile() runs in this process, but the elements are on workers: call gather() first");
    return Sink(hold_, &node());
  }
  template <class Key>
  auto table(Key key, const TableOptions& options = {}) const {
    static_assert(kNever<Key>,
                  "table() keeps its rows in this process, but the elements are on workers: call gather() first");
    return this_stream().gather().table(std::move(key), options);
  }
  template <class F, class... Extra>
  DistributedStream<T> map_async(const F&, const Extra&...) const {
    static_assert(kNever<F>,
                  "functions on workers must block and return a value: use map(), which runs many at once anyway");
    return this_stream();
  }
  template <class F, class... Extra>
  DistributedStream<T> map_blocking(const F&, const Extra&...) const {
    static_assert(kNever<F>, "functions on workers may always block: use map(), or call gather() first");
    return this_stream();
  }
  template <class Options = TimeOptions>
  DistributedStream<T> buffer(std::size_t, Options) const {
    static_assert(kNever<Options>,
                  "buffer(n) of a distributed stream is the number of elements in flight, and has no loop: leave the "
                  "options out");
    return this_stream();
  }
  template <class Other>
  void connect(const Other&) const {
    static_assert(kNever<Other>,
                  "distributed nodes cannot be connected or disconnected: use connect() and disconnect() before "
                  "scatter() or after gather()");
  }
  template <class Other>
  void disconnect(const Other&) const {
    static_assert(kNever<Other>,
                  "distributed nodes cannot be connected or disconnected: use connect() and disconnect() before "
                  "scatter() or after gather()");
  }
  template <class... Arguments>
  DistributedStream<T> scatter(const Arguments&...) const {
    static_assert(kNever<T, Arguments...>,
                  "these elements are already on the workers: call gather() before you scatter() them again");
    return this_stream();
  }
  template <class... Arguments>
  DistributedStream<T> scatter_by(const Arguments&...) const {
    static_assert(kNever<T, Arguments...>,
                  "these elements are already on the workers: call gather() before you scatter() them again");
    return this_stream();
  }
  template <class B>
  auto as_of(const B& right, Interval tolerance, const EventJoinOptions& options = {}) const {
    return here<B>().as_of(right.gather(), tolerance, options);
  }
  template <class B>
  auto interval_join(const B& right, Interval lower, Interval upper, const EventJoinOptions& options = {}) const {
    return here<B>().interval_join(right.gather(), lower, upper, options);
  }

 private:
  template <class U>
  auto here() const {
    static_assert(kNever<U>, "joins in event time run in this process: use them before scatter() or after gather()");
    return this_stream().gather();
  }
  const DistributedStream<T>& this_stream() const { return static_cast<const DistributedStream<T>&>(*this); }
};

}  // namespace penstock::detail
