// DistributedStream<T>: a stream whose functions run on the workers of a cluster.
//
// scatter() sends elements to the workers, and gather() brings the results back into a local stream, in order. A
// DistributedStream can also be the source itself:
//
//   penstock::DistributedStream<int> direct;
//   direct.map(heavy).gather().sink(print);
//   direct.emit(1);
//
// The functions of map, map_batches, starmap, filter, remove, accumulate and keyed_accumulate run on the workers, and so
// do key functions. Only the functions of window(...) and take_until() run in the client. For event time, see
// distributed_event_time.hpp.
//
// Consecutive maps and filters run as one task. Where the stream branches, the common part
// is one task, and each branch is another task that uses its result. Client and workers must be the same build. See
// task.hpp for what functions may capture.
//
// Windows, partitions, joins and timing nodes run in the client, over futures. A window or a join makes one value for
// the next map:
//
//   auto fits = prices.scatter().map(parse).sliding_window(20).map(fit);   // fit(const std::vector<Price>&)
//   auto both = a.zip(b).starmap(compare);                                 // compare(const A&, const B&)
//
// A join takes its elements in the order in which a local graph would, however long their tasks take.
//
// emit() blocks while the in-flight limit is reached (back-pressure). By default the limit adapts, so that every worker
// is busy. An element is in flight until gather() has delivered its result or error. Elements that wait in a partition,
// a sliding window, a join or collect() do not count. The guide lists all limits and guarantees:
// docs/look-up/distributed-streams.md and docs/look-up/guarantees.md.
//
// Errors: if a function throws, its element fails and the others continue. The error skips windows and joins and
// arrives at gather(), so call on_error() after gather(). The constructor and scatter() throw Error if there is no client.
//
// Thread safety: any thread may call emit() and close(). User functions run on the workers, for several elements at once.
// gather() delivers on the loop of the stream before scatter(), or on the client's loop if that stream has none.
//
// Example:
//
//   source.scatter().map(heavy).map(heavier).gather().sink(print);
#pragma once

#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "penstock/client.hpp"
#include "penstock/detail/calls/plucker.hpp"
#include "penstock/detail/distributed_parts.hpp"
#include "penstock/detail/not_on_futures.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/tasks/batch_task.hpp"
#include "penstock/scatter_options.hpp"
#include "penstock/stream.hpp"

namespace penstock {

template <class Out, class State>
class Accumulated;
template <class T>
class DistributedCollected;
template <class T, class Local>
class DistributedWindow;

template <class T>
class DistributedStream : public detail::NotOnFutures<T> {
  using Base = detail::NotOnFutures<T>;
  using Function = detail::OverloadedFunctionNeedsALambda;  // where none can be deduced
  using Itself = detail::ElementItselfOrALambda;
  using NoExtra = detail::NoExtra;

 public:
  using Element = T;

  // Creates a source that uses the client that was created last.
  DistributedStream() : DistributedStream(Client::current()) {}
  // Creates a source that uses this client.
  explicit DistributedStream(const Client& client, ScatterOptions options = {})
      : DistributedStream(Stream<T>().scatter(client, options)) {}

  // Emits an element. Blocks while the in-flight limit is reached. Throws Error if this stream is not a source.
  void emit(T value) const { source().emit(std::move(value)); }
  // Emits an element with a token that notifies you when nothing references the element any more.
  void emit(T value, Token token) const { source().emit(std::move(value), std::move(token)); }
  // Emits without blocking. Completes with void(std::exception_ptr) when emit() would return.
  template <class CompletionToken = asio::use_awaitable_t<>>
    requires(!std::is_same_v<std::remove_cvref_t<CompletionToken>, Token>)
  auto async_emit(T value, CompletionToken&& completion = {}) const {
    return source().async_emit(std::move(value), std::forward<CompletionToken>(completion));
  }
  // Emits an element with a token, without blocking.
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_emit(T value, Token token, CompletionToken&& completion = {}) const {
    return source().async_emit(std::move(value), std::move(token), std::forward<CompletionToken>(completion));
  }
  // Ends this source: flushes partial windows and waits until all elements have been delivered.
  void close() const { source().close(); }
  // Ends this source without blocking. Completes with void(std::exception_ptr) when close() would return.
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_close(CompletionToken&& completion = {}) const {
    return source().async_close(std::forward<CompletionToken>(completion));
  }

  // Calls op(stream) and returns its result, so that your own functions fit into a chain of nodes.
  template <class Op = Function>
  auto pipe(Op&& op) const {
    return detail::invoke(std::forward<Op>(op), *this);
  }

  // Calls function(x, extra...) on a worker for each element x and emits the result. See nodes/map.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto map(const F& function, const First& first = {}, const Second& second = {}, const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_map, function);
  }

  // Runs a task that the workers know by name, with the element as its only argument. See named_task.hpp.
  template <class R, class Arg>
  auto map(const RemoteTask<R(Arg)>& task) const {
    static_assert(std::is_same_v<std::remove_cvref_t<Arg>, T>,
                  "remote<R(Arg)>() must be given the element type of the stream as Arg");
    return DistributedStream<typename RemoteTask<R(Arg)>::Result>(this->add_map(task.stage(detail::NamedForm::kMap)));
  }

  // Like map(), but the function takes a vector of elements and returns one of results. See nodes/map_batches.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto map_batches(const F& function, BatchOptions options = {}, const First& first = {}, const Second& second = {},
                   const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_map_batches, function, options);
  }

  // Like map(), but the function receives the parts of a tuple as separate arguments. See nodes/starmap.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto starmap(const F& function, const First& first = {}, const Second& second = {}, const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_starmap, function);
  }

  // Emits one item of each tuple, pair or array, or a tuple of several items. See nodes/pluck.hpp.
  template <std::size_t... kIndices>
    requires(sizeof...(kIndices) > 0)
  auto pluck() const {
    if constexpr (detail::check_pluck<T, kIndices...>()) {
      return map(detail::Plucker<detail::PluckElement<kIndices>...>{}).named("pluck");
    } else {
      return *this;
    }
  }
  // Emits one part of each element: an item, the value of a key, or a member. See nodes/pluck.hpp.
  template <class... Parts>
    requires(sizeof...(Parts) > 0)
  auto pluck(Parts... parts) const {
    if constexpr (detail::check_pluck<T, Parts...>()) {
      return map(detail::make_plucker<T>(std::move(parts)...)).named("pluck");
    } else {
      return *this;
    }
  }

  // Passes the elements for which predicate(x, extra...) is true. It runs on a worker. See nodes/filter.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  DistributedStream filter(const F& predicate, const First& first = {}, const Second& second = {},
                           const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_filter, predicate);
  }
  // Drops the elements for which predicate(x, extra...) is true. It runs on a worker. See nodes/remove.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  DistributedStream remove(const F& predicate, const First& first = {}, const Second& second = {},
                           const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_remove, predicate);
  }

  // Emits the items of each vector or other range one by one. See nodes/flatten.hpp.
  auto flatten() const;
  // Emits the items of each vector one by one. Another name for flatten(). See nodes/concat.hpp.
  auto concat() const { return flatten(); }

  // Emits a running value, such as a sum. The returned stream has reset(state). See nodes/accumulate.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto accumulate(const F& function, const First& first = {}, const Second& second = {}, const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED_WITH(true, detail::Untrusted<F>, make_accumulate, function);
  }
  // Emits a running value, such as a sum. Another name for accumulate(). See nodes/scan.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto scan(const F& function, const First& first = {}, const Second& second = {}, const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED_WITH(true, detail::Untrusted<F>, make_accumulate, function);
  }

  // Counts how often each distinct element has occurred. See nodes/frequencies.hpp.
  auto frequencies() const { return accumulate(detail::CountElement{}, Frequencies<T>()); }

  // Emits a running value for each key. See nodes/keyed_accumulate.hpp.
  template <class K = Function, class F = Function, class State, class First = NoExtra, class Second = NoExtra,
            class... Extra>
  auto keyed_accumulate(const K& key, const F& function, const State& start, const First& first = {},
                        const Second& second = {}, const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_keyed_accumulate, key, function, start);
  }
  // Emits a running value for each key, and limits the number of keys. See nodes/keyed_accumulate.hpp.
  template <class K = Function, class F = Function, class State, class First = NoExtra, class Second = NoExtra,
            class... Extra>
  auto keyed_accumulate(const K& key, const F& function, const State& start, KeyOptions options,
                        const First& first = {}, const Second& second = {}, const Extra&... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_keyed_accumulate, key, function, start, options);
  }
  // Calls function(state, x) on a worker, with the state of the key of x. See distributed_keyed_process.hpp.
  template <class Out = void, class K = Function, class State, class F = Function>
  auto keyed_process(K key, State start, F function, const KeyedProcessOptions& options = {}) const;
  // The same in the order of event time, with timers for each key. See distributed_keyed_process.hpp.
  template <class Out = void, class K = Function, class State, class E = Function, class W = Function>
    requires(!std::is_same_v<W, KeyedProcessOptions>)
  auto keyed_process(K key, State start, E on_element, W on_timer, const KeyedProcessOptions& options = {}) const;

  // ---- in the client, over futures ----

  // Passes every step-th element from number `start` to before `end`, like a slice of a list. See nodes/slice.hpp.
  DistributedStream slice(Size start, std::optional<Size> end = {}, Size step = 1) const {
    return DistributedStream(this->add_slice(start, end, step));
  }
  // Ends the stream after the first result for which predicate(x, extra...) is true. See nodes/take_until.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  DistributedStream take_until(F predicate, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(detail::Untrusted<F>, make_take_until, std::move(predicate));
  }
  // Groups elements into vectors of n (batches, a tumbling window by count). See nodes/partition.hpp.
  DistributedStream<std::vector<T>> partition(Size n, PartitionOptions options = {}) const {
    return DistributedStream<std::vector<T>>(this->add_partition(n, options));
  }
  // Groups elements with equal key(x) into vectors of n. See nodes/partition.hpp.
  template <class Key = Function>
    requires(!std::is_same_v<Key, PartitionOptions>)
  DistributedStream<std::vector<T>> partition(Size n, const Key& key, PartitionOptions options = {}) const {
    return DistributedStream<std::vector<T>>(this->add_partition(n, key_stage(key), options));
  }
  // Groups elements into vectors of n with distinct keys. See nodes/partition_unique.hpp.
  template <class Key = Itself>
  DistributedStream<std::vector<T>> partition_unique(Size n, const Key& key = {}, Keep keep = Keep::kFirst) const {
    return DistributedStream<std::vector<T>>(this->add_partition_unique(n, key_stage(key), keep));
  }
  // Groups elements into vectors of n distinct elements. See nodes/partition_unique.hpp.
  DistributedStream<std::vector<T>> partition_unique(Size n, Keep keep) const {
    return partition_unique(n, std::identity(), keep);
  }
  // Emits the last n elements as a vector, for each element (a sliding window). See nodes/sliding_window.hpp.
  DistributedStream<std::vector<T>> sliding_window(Size n, bool return_partial = true) const {
    return DistributedStream<std::vector<T>>(this->add_sliding_window(n, return_partial));
  }
  // Emits the elements of each `interval` as a vector (a tumbling window by time). See nodes/timed_window.hpp.
  DistributedStream<std::vector<T>> timed_window(Interval interval, TimedWindowOptions options = {}) const {
    return DistributedStream<std::vector<T>>(this->add_timed_window(interval, options));
  }
  // Emits the elements of each `interval` that have distinct keys. See nodes/timed_window_unique.hpp.
  template <class Key = Itself>
  DistributedStream<std::vector<T>> timed_window_unique(Interval interval, const Key& key = {},
                                                        Keep keep = Keep::kFirst,
                                                        TimedWindowOptions options = {}) const {
    return DistributedStream<std::vector<T>>(this->add_timed_window_unique(interval, key_stage(key), keep, options));
  }
  // Emits the first element with each key in each `interval`. See nodes/timed_window_unique.hpp.
  template <class Key = Function>
  DistributedStream<std::vector<T>> timed_window_unique(Interval interval, const Key& key,
                                                        TimedWindowOptions options) const {
    return timed_window_unique(interval, key, Keep::kFirst, options);
  }
  // Emits the distinct elements of each `interval`. See nodes/timed_window_unique.hpp.
  DistributedStream<std::vector<T>> timed_window_unique(Interval interval, TimedWindowOptions options) const {
    return timed_window_unique(interval, Keep::kFirst, options);
  }
  // Emits the distinct elements of each `interval`, the first or the last of each. See nodes/timed_window_unique.hpp.
  DistributedStream<std::vector<T>> timed_window_unique(Interval interval, Keep keep,
                                                        TimedWindowOptions options = {}) const {
    return timed_window_unique(interval, std::identity(), keep, options);
  }
  // Drops duplicates: passes each distinct element once. See nodes/unique.hpp.
  DistributedStream unique(UniqueOptions options = {}) const { return unique(std::identity(), options); }
  // Drops duplicates: passes only the first element with each key(x). See nodes/unique.hpp.
  template <class Key = Function>
    requires(!std::is_same_v<Key, UniqueOptions>)
  DistributedStream unique(const Key& key, UniqueOptions options = {}) const {
    return DistributedStream(this->add_unique(key_stage(key), options));
  }
  // Collects elements until you call flush(), which emits them as one vector. See nodes/collect.hpp.
  DistributedCollected<T> collect() const;

  // Computes aggregates over the last n elements (a sliding window): window(9).mean(). See distributed_window.hpp.
  template <std::convertible_to<std::size_t> Number>
  auto window(Number n) const;
  // Computes aggregates over the elements of the last `interval`: window(1min).mean(). See distributed_window.hpp.
  auto window(Interval interval, WindowOptions options = {}) const;

  // Computes an aggregate for each key, and emits it at the end of the stream: by(&Sale::shop).count(). See totals.hpp.
  template <class Key = detail::OverloadedFunctionNeedsALambda>
  auto by(Key key, const TotalOptions& options = {}) const;
  // Computes one aggregate of all elements, and emits it at the end of the stream: total().count(). See totals.hpp.
  auto total() const;

  // Sends each element to the shard of key(x) (a shuffle). See nodes/exchange.hpp.
  template <class Key = detail::OverloadedFunctionNeedsALambda>
  auto exchange(Key key) const;
  // Sends all elements to one shard. See nodes/exchange.hpp.
  auto exchange() const;

  // Gives each element the time time_of(x), and makes watermarks. See distributed_event_time.hpp.
  template <class F = Itself, class Door = detail::TimeDoor<T>>
  DistributedStream event_time(F time_of, const EventTimeOptions& options = {}) const;
  // Computes aggregates of windows that follow each other in event time. See distributed_event_time.hpp.
  template <class Door = detail::TimeDoor<T>>
  auto tumbling(Interval size, const EventWindowOptions& options = {}) const;
  // Computes aggregates of windows in event time that begin at every step. See distributed_event_time.hpp.
  template <class Door = detail::TimeDoor<T>>
  auto hopping(Interval size, Interval step, const EventWindowOptions& options = {}) const;
  // Computes aggregates of elements that are less than `gap` apart in event time. See distributed_event_time.hpp.
  template <class Door = detail::TimeDoor<T>>
  auto session(Interval gap, const SessionOptions& options = {}) const;

  // Pairs each element with the latest row of `table` that has its key. See nodes/look_up.hpp.
  template <class Table>
  auto look_up(const Table& table, const LookUpOptions& options = {}) const;

  // Emits a tuple of the first elements of all streams, then of the second ones, and so on. See nodes/zip.hpp.
  template <class... Others>
  auto zip(const Others&... others) const {
    return joined(
        detail::Pairing::kByNumber, [](const auto&... parts) { return penstock::zip(parts...); }, others...);
  }
  // Emits the latest elements of all streams whenever one of them emits. See nodes/combine_latest.hpp.
  template <class... Others>
  auto combine_latest(const Others&... others) const {
    return joined(
        detail::Pairing::kLatest,
        [](const auto& first, const auto&... parts) { return first.combine_latest(parts...); }, others...);
  }
  // Emits each element in a tuple with the latest elements of the other streams. See nodes/zip_latest.hpp.
  template <class... Others>
  auto zip_latest(const Others&... others) const {
    return joined(
        detail::Pairing::kLatest, [](const auto& first, const auto&... parts) { return first.zip_latest(parts...); },
        others...);
  }

  // Options in braces, as in a.zip(b, {.maxsize = 2}), need overloads with a parameter of that type.

  // Zips two streams, with options. See nodes/zip.hpp.
  template <class B>
  auto zip(const B& b, const ZipOptions& options) const {
    return zip<B, ZipOptions>(b, options);
  }
  // Zips three streams, with options. See nodes/zip.hpp.
  template <class B, class C>
  auto zip(const B& b, const C& c, const ZipOptions& options) const {
    return zip<B, C, ZipOptions>(b, c, options);
  }
  // Combines the latest elements of two streams, with options. See nodes/combine_latest.hpp.
  template <class B>
  auto combine_latest(const B& b, const CombineLatestOptions& options) const {
    return combine_latest<B, CombineLatestOptions>(b, options);
  }
  // Combines the latest elements of three streams, with options. See nodes/combine_latest.hpp.
  template <class B, class C>
  auto combine_latest(const B& b, const C& c, const CombineLatestOptions& options) const {
    return combine_latest<B, C, CombineLatestOptions>(b, c, options);
  }
  // Zips each element with the latest one of another stream, with options. See nodes/zip_latest.hpp.
  template <class B>
  auto zip_latest(const B& b, const ZipOptions& options) const {
    return zip_latest<B, ZipOptions>(b, options);
  }
  // Zips each element with the latest ones of two other streams, with options. See nodes/zip_latest.hpp.
  template <class B, class C>
  auto zip_latest(const B& b, const C& c, const ZipOptions& options) const {
    return zip_latest<B, C, ZipOptions>(b, c, options);
  }
  // Merges streams: emits the elements of all of them in the order of arrival. See nodes/union_with.hpp.
  template <class... Others>
  DistributedStream union_with(const Others&... others) const;
  // Merges streams. Another name for union_with(). See nodes/union_with.hpp.
  template <class... Others>
  DistributedStream merge(const Others&... others) const {
    return union_with(others...);
  }

  // Emits each element `interval` after its arrival. See nodes/delay.hpp.
  DistributedStream delay(Interval interval, DelayOptions options = {}) const {
    return DistributedStream(this->add_delay(interval, options));
  }
  // Keeps only the newest element while nodes downstream are busy. See nodes/latest.hpp.
  DistributedStream latest(TimeOptions options = {}) const { return DistributedStream(this->add_latest(options)); }
  // Emits an element when no other has followed it for `interval`. See nodes/debounce.hpp.
  DistributedStream debounce(Interval interval, TimeOptions options = {}) const {
    return DistributedStream(this->add_debounce(interval, options));
  }
  // Passes an element and drops those that follow within `interval`. See nodes/throttle.hpp.
  DistributedStream throttle(Interval interval, TimeOptions options = {}) const {
    return DistributedStream(this->add_throttle(interval, options));
  }

  // Sets options for the tasks of the map, map_batches, filter or similar node before it. See task_options.hpp.
  DistributedStream with(TaskOptions options) const {
    this->set_options(std::move(options));
    return *this;
  }

  using Base::buffer;
  // Sets the in-flight limit to n elements, instead of the adaptive one. See scatter_options.hpp.
  DistributedStream buffer(Size n) const {
    this->set_max_in_flight(n);
    return *this;
  }

  // Emits at most one element in each `interval`. emit() waits; tasks run without delay. See nodes/rate_limit.hpp.
  // With an interval below 100 microseconds, emit() may be ahead by the in-flight limit.
  DistributedStream rate_limit(Interval interval, TimeOptions options = {}) const {
    return DistributedStream(this->add_rate_limit(interval, options));
  }

  // Brings the results back into a local stream, by default in the order of the elements. See scatter_options.hpp.
  Stream<T> gather(GatherOptions options = {}) const;

  // Sets the name of the node in errors, logs, pictures and the dashboard. Returns the same stream.
  DistributedStream named(std::string name) const& { return with_node_name(*this, std::move(name)); }
  DistributedStream& named(std::string name) & { return with_node_name(*this, std::move(name)); }

  // ---- for the library ----
  // Also tells the workers the name, unlike with_name().
  template <class Self>
  static Self& with_node_name(Self& self, std::string&& name) {
    self.pin()->set_name(std::move(name));
    return self;
  }
  explicit DistributedStream(detail::RemoteStream stream) : Base(std::move(stream)) {}
  DistributedStream(detail::RemoteStream stream, Stream<T> source)
      : Base(std::move(stream)), source_(new Local(std::move(source))) {}

  using detail::RemoteStream::pin;
  using detail::RemoteStream::used_client;
  // For local nodes between scatter() and gather(): their input, and the stream after them.
  Stream<T> in_client() const;
  template <class U>
  DistributedStream<U> continued(const Stream<U>& local) const;

 private:
  template <class U>
  friend class DistributedStream;

  // Of this stream as a source. Throws Error if it is none.
  const Stream<T>& source() const;

  // These implement the members without "make_", for the extra arguments that the call has.
  template <class F, class... Extra>
  auto make_map(const F& function, const Extra&... extra) const {
    using Result = detail::map_result_t<F, T, Extra...>;
    return DistributedStream<Result>(this->add_map("map", detail::map_stage<T>(function, extra...)));
  }
  template <class F, class... Extra>
  auto make_map_batches(const F& function, BatchOptions options, const Extra&... extra) const {
    using Result = detail::batch_result_t<F, T, Extra...>;
    return DistributedStream<Result>(this->add_map_batches(detail::batch_stage<T>(function, extra...), options));
  }
  template <class F, class... Extra>
  auto make_starmap(const F& function, const Extra&... extra) const {
    using Result = detail::starmap_result_t<F, T, Extra...>;
    return DistributedStream<Result>(this->add_map("starmap", detail::starmap_stage<T>(function, extra...)));
  }
  template <class F, class... Extra>
  DistributedStream make_filter(const F& predicate, const Extra&... extra) const {
    return dropping<true>("filter", detail::with_extra(detail::unsliced(predicate), detail::unsliced(extra)...));
  }
  template <class F, class... Extra>
  DistributedStream make_remove(const F& predicate, const Extra&... extra) const {
    return dropping<false>("remove", detail::with_extra(detail::unsliced(predicate), detail::unsliced(extra)...));
  }
  template <class F, class... More>
  auto make_accumulate(const F& function, const More&... more) const;
  template <class K, class F, class State, class... Extra>
  auto make_keyed_accumulate(const K& key, const F& function, const State& start, const Extra&... extra) const {
    return make_keyed_accumulate(key, function, start, KeyOptions(), extra...);
  }
  template <class K, class F, class State, class... Extra>
  auto make_keyed_accumulate(const K& key, const F& function, const State& start, KeyOptions options,
                             const Extra&... extra) const;
  template <class F, class... Extra>
  DistributedStream make_take_until(F predicate, Extra... extra) const {
    return continued(in_client().take_until(std::move(predicate), std::move(extra)...));
  }

  template <bool kPasses, class F>
  DistributedStream dropping(const char* kind, const F& predicate) const;

  template <class Key>
  static detail::StageSpec key_stage(const Key& key) {
    if constexpr (std::is_same_v<Key, Itself>) {
      return key_stage(std::identity());
    } else {
      return detail::with_saved_type<detail::key_result_t<Key, T>>(detail::key_stage<T>(key));
    }
  }

  // `join` makes a stream of tuples of futures.
  template <class Join, class... Others>
  auto joined(detail::Pairing pairing, const Join& join, const Others&... others) const;

  Stream<T> gather_from_workers(GatherOptions options) const;

  struct Local : detail::Counted {
    explicit Local(Stream<T>&& given) : stream(std::move(given)) {}
    const Stream<T> stream;
  };
  detail::Shared<Local> source_;  // compiles faster than an optional
};

}  // namespace penstock

#include "penstock/detail/distributed_impl.hpp"
#include "penstock/detail/remote_look_up.hpp"
#include "penstock/distributed_event_time.hpp"
#include "penstock/distributed_keyed_process.hpp"
#include "penstock/distributed_window.hpp"
