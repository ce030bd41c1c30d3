// s.map_blocking(f, threads, args...): like map(), but calls f on other threads, so that it may block.
//
//   in   -1-2-3---------|
//   out  ------a-bc-----|      map_blocking(f, 2): f(3) starts when a thread is free
//
// Use it for libraries that wait, such as libcurl or a database driver. Results are emitted in the order of the elements. Up to
// twice as many elements as threads are in flight, so one slow call soon delays the others. The end of the stream and snapshots
// wait for the calls, so give them a timeout.
//
// Parameters:
// - f: a function that returns a value.
// - threads: the most calls at a time. At least 1. Default: 1.
// - args...: extra arguments, which f receives after the element. With per_thread() (per_worker.hpp), each thread gets its own
//   object, such as a connection.
//
// Errors: throws Error if threads is 0 or negative. If f throws, the node's error policy handles the exception (failure.hpp).
// By default, the graph's error handler receives it, and the next drain() throws it.
//
// Thread safety: f runs on several threads at once. On a VirtualLoop, it runs on the loop. The nodes after it run on the graph's
// loop. emit() blocks while the limit of elements in flight is reached.
//
// Example:
//
//   const auto ask = [](const std::string& url, Session& session) { return session.get(url); };
//   urls.map_blocking(ask, 16, penstock::per_thread<Session>()).sink(store_page);
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

#include "penstock/blocking_threads.hpp"
#include "penstock/detail/calls/with_extra.hpp"
#include "penstock/nodes/map.hpp"
#include "penstock/nodes/map_async.hpp"

namespace penstock {
namespace detail {

// Turns a blocking function into a coroutine that runs it on one of the threads. The element is moved into that call,
// because the loop may end before the call does.
template <class T, class R, class F>
struct BlockingFunction {
  asio::awaitable<R> operator()(T&& value) const {
    return threads.call(domain->shared_loop(), [&call = function, own = std::move(value)]() mutable -> R {
      return call_with(call, std::move(own));
    });
  }

  F function;
  Shared<LoopDomain> domain;
  BlockingThreads threads;  // destroyed first
};

// The node of map_blocking(): a map_async() of a BlockingFunction, with twice as many elements in flight as threads.
template <class T, class R>
class MapBlockingNode final : public MapAsyncNode<T, R> {
 public:
  template <class F>
  MapBlockingNode(const NodeContext& context, std::size_t threads, F function)
      : MapAsyncNode<T, R>(
            context, 2 * std::min(threads, SIZE_MAX / 2),
            AwaitedCall<T, R>(BlockingFunction<T, R, F>{std::move(function), context.domain, BlockingThreads(threads)}),
            "map_blocking") {}
};

}  // namespace detail

template <class T>
template <class F, class... Extra>
auto Stream<T>::make_map_blocking(F function, Size threads, Extra... extra) const {
  using Result = detail::CallResult<F, T, detail::Stored<Extra>...>;
  constexpr bool kIsValue = !detail::IsAwaitable<Result>::value && !std::is_void_v<Result>;
  static_assert(kIsValue, "map_blocking() needs a function that returns a value; use map_async() for a coroutine");
  const std::size_t count = threads.at_least(1, "map_blocking(): threads");
  if constexpr (!kIsValue || !detail::Known<Result>) {
    return detail::refused_stream();
  } else if constexpr (sizeof...(Extra) > 0) {
    return make_map_blocking(detail::with_extra(std::move(function), std::move(extra)...), threads);
  } else if constexpr (detail::NeedsOwningResult<F, T, Result>) {
    return make_map_blocking(detail::WithOwningResult<F, T>{std::move(function)}, threads);
  } else {
    return handle(attach<detail::MapBlockingNode<T, Result>>(count, std::move(function)));
  }
}

}  // namespace penstock
