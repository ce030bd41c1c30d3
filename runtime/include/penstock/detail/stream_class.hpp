// The classes that stream.hpp documents. The headers in nodes/ define the members of Stream<T>.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/calls/lambda_location.hpp"
#include "penstock/detail/calls/local_call.hpp"
#include "penstock/detail/calls/with_extra.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/error.hpp"
#include "penstock/event_time/options.hpp"
#include "penstock/failure.hpp"
#include "penstock/loop.hpp"
#include "penstock/nodes/options.hpp"
#include "penstock/persist_options.hpp"
#include "penstock/saved_state.hpp"
#include "penstock/token.hpp"

namespace penstock {

template <class T>
class DistributedStream;
class Client;  // defined in <penstock/client.hpp>, which <penstock/penstock.hpp> includes
struct ScatterOptions;
struct GatherOptions;
namespace detail {
class Runner;
class StateReading;
struct PersistDoor;
template <class T>
struct ScatterDoor;
template <class T>
struct TimeDoor;
template <class T>
struct TableDoor;
template <class Door>
auto time_door() {
  static_assert(
      requires { sizeof(Door); }, "the nodes for event time need #include <penstock/event_time.hpp>");
  return Door();
}
// The work of an emit(), close() or flush(). It runs on the thread where elements pass.
using StreamAction = absl::AnyInvocable<void(const NodeLife&, Delivery&)>;
using StreamActionRef = absl::FunctionRef<void(const NodeLife&, Delivery&)>;
// Whether the inlet takes elements of type T.
template <class T>
bool accepts(Upstreams* inlet);
}  // namespace detail
template <class T>
class SlidingWindow;
template <class T>
class Collected;
template <class T>
class VectorSink;

struct VisualizeOptions {
  // How long the program `dot` may run.
  Interval timeout = std::chrono::seconds{30};
};

// A handle to any node of a graph. Stream<T> and Sink derive from it.
class NodeHandle {
 public:
  NodeHandle(const detail::GraphHold& hold, detail::NodeBase* node);
  NodeHandle(const NodeHandle&);
  NodeHandle(NodeHandle&&) noexcept;
  NodeHandle& operator=(const NodeHandle&);
  NodeHandle& operator=(NodeHandle&&) noexcept;
  ~NodeHandle();

  // Returns the name given by named(), or the kind of the node, such as "map".
  std::string name() const { return life_->name(); }

  // Two handles are equal if they belong to the same node.
  friend bool operator==(const NodeHandle& a, const NodeHandle& b) { return a.node_ == b.node_; }

  // Returns the nodes that send elements to this one, in the order of connecting.
  std::vector<NodeHandle> upstreams() const;
  // Returns the nodes that receive elements from this one, in the order of connecting.
  std::vector<NodeHandle> downstreams() const;

  // Starts every source upstream of this node, and the node itself if it is a source.
  void start() const;
  // Stops every source upstream of this node, and the node itself if it is a source.
  void stop() const;

  // Removes the node from the graph and frees it. Elements that wait in it are dropped, and their emit() calls return.
  //
  // Functions and coroutines that run in the node finish first; drain() waits for them. Nodes downstream do not end.
  // Calling it twice has no effect. Throws Error for a node of a DistributedStream, which is freed with its graph only.
  void destroy() const;
  // Returns whether destroy() has been called for this node.
  bool destroyed() const { return life_->destroyed(); }

  // Returns the graph as JSON: all nodes that were ever connected with this one, and the current edges.
  //   {"nodes":[{"id":1,"name":"parse","kind":"map","role":"map"},...],
  //    "edges":[{"from":1,"to":2,"order":0,"input":0,"errors":false},...]}
  // - id: unique within the process.
  // - role: source, sink, map, buffer, window, join or remote.
  // - order: the number of the edge among those of the node `from`, in the order of connecting.
  // - input: the number of the input, if the node `to` is a join.
  // - errors: whether the edge leads to a dead-letter stream.
  std::string describe() const;

  // Draws the graph into a file. Needs the program `dot` of Graphviz for .svg and .png, but not for .dot and .gv.
  //
  // Throws Error if the file cannot be written, or if `dot` is missing, fails or exceeds options.timeout.
  void visualize(const std::string& file, VisualizeOptions options = {}) const;

  // Sets a function that receives every exception that no emit() can throw. It runs on the thread where the exception
  // occurs, and must not throw.
  void set_error_handler(std::function<void(std::exception_ptr)> handler) const {
    hold_->set_error_handler(std::move(handler));
  }

  // Lets the whole graph continue where it would refuse with the WrongResult that has this cause, such as "late". Call it
  // before persist() and start(). docs/look-up/guarantees.md lists the causes. Throws Error for an unknown one.
  void accept(std::string_view cause) const;

  // Blocks until no element is in flight in the whole graph. Throws the first exception that no emit() has thrown.
  //
  // It may never return while anything keeps emitting, so stop() the sources first. Incomplete partitions without a
  // timeout do not count: close() emits them. Throws LoopError on the loop's own thread: use async_drain() there.
  void drain() const;
  // Like drain(), but does not block: calls an Asio completion token with a std::exception_ptr.
  //
  // Asio's cancellation ends only the wait, with operation_aborted. An error stays for the next drain().
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_drain(CompletionToken&& completion = {}) const;

  // Loads the state of the whole graph from a file, and saves it there regularly. Call it before start(). See persist.hpp.
  template <class Door = detail::PersistDoor>
  auto persist(const std::string& path, const PersistOptions& options = {}) const {
    constexpr bool kIncluded = requires { sizeof(Door); };
    static_assert(kIncluded, "persist() needs #include <penstock/persist.hpp>, and the library penstock::persist");
    if constexpr (kIncluded) return Door::open(*this, path, options);
  }

 protected:
  detail::NodeBase& node() const {
    detail::check_not_destroyed(*life_);
    return *node_;
  }
  // Keeps the node alive during a call. Throws DestroyedError if it has been destroyed.
  detail::NodePtr pin() const;
  friend void give_location(const NodeHandle& node, const char* location,
                            const std::string& choices);  // for LambdaLocation
  const detail::Shared<detail::NodeLife>& life() const { return life_; }

  // These implement the members of Stream<T>.
  // Calls action(life, delivery) for an element with this token, and waits until it has been delivered.
  void run_blocking(const char* call, const char* instead, Token token, detail::StreamActionRef action) const;
  void run_emit(Token token, detail::StreamActionRef action) const;
  // Finishes an emit() without a loop that has failed or must wait.
  [[gnu::noinline, gnu::cold]] void wait_inline(const char* call, const char* instead, detail::Delivery delivery) const;
  // Calls action(life, delivery) without blocking.
  template <class CompletionToken>
  auto run_async(CompletionToken&& completion, Token token, bool closes, detail::StreamAction&& action) const;
  static detail::StreamAction closing(detail::OutletBase& outlet);
  void close_outlet(detail::OutletBase& outlet) const;
  void connect_outlet(detail::OutletBase& outlet, const NodeHandle& other, bool (*accepts)(detail::Upstreams*),
                      detail::Upstreams::RecordedType type) const;
  void disconnect_outlet(detail::OutletBase& outlet, const NodeHandle& other) const;

  // Implement named() and on_error(). They return a reference only for a variable, because a handle is often a
  // temporary.
  template <class Self>
  static Self& with_name(Self& self, std::string&& name) {
    self.apply_name(std::move(name));
    return self;
  }
  template <class Self>
  static Self& with_policy(Self& self, ErrorPolicy policy) {
    self.apply(std::move(policy));
    return self;
  }

  detail::HandleHold hold_;
  detail::NodeBase* node_;  // invalid after destroy()

 private:
  void apply(ErrorPolicy policy) const;
  void apply_name(std::string&& name) const;

  detail::Shared<detail::NodeLife> life_;

  friend class ErrorPolicy;
  friend class detail::LambdaLocation;
  friend class detail::Runner;
  friend class detail::StateReading;
  friend struct detail::PersistDoor;
  template <class T>
  friend class Stream;
};

// A handle to a sink. Like every handle to a node, it keeps the graph alive.
class Sink : public NodeHandle {
 public:
  using NodeHandle::NodeHandle;
  // Sets what happens to elements that fail: see failure.hpp. Returns the same sink.
  Sink on_error(ErrorPolicy policy) const& { return with_policy(*this, std::move(policy)); }
  // The same for a variable. Returns a reference to it.
  Sink& on_error(ErrorPolicy policy) & { return with_policy(*this, std::move(policy)); }
  // Sets the name of the node in errors, logs and pictures. Returns the same sink.
  Sink named(std::string name) const& { return with_name(*this, std::move(name)); }
  // The same for a variable. Returns a reference to it.
  Sink& named(std::string name) & { return with_name(*this, std::move(name)); }
};

// A handle to a node that emits elements of type T: see stream.hpp.
template <class T>
class Stream : public NodeHandle {
  using Function = detail::OverloadedFunctionNeedsALambda;  // the default if the compiler cannot deduce the type
  using Itself = detail::ElementItselfOrALambda;
  using NoExtra = detail::NoExtra;
  static_assert(std::is_object_v<T> && !std::is_const_v<T>,
                "a stream carries values: give Stream<T> a type that is no reference, not const and not void");

 public:
  using Element = T;

  // Creates a source for emit(). It runs on the loop of the first node that needs one.
  Stream();
  // Creates a source for emit() that runs on this loop.
  explicit Stream(const LoopRef& loop);
  // Adds a map() that turns the keys and values that a node has copied back into views, such as std::string_view.
  template <detail::ConvertsBack<T> Copies>
  Stream(const Stream<Copies>& copies)  // NOLINT(google-explicit-constructor)
      : Stream(copies.map([](const Copies& copy) -> T { return copy; })) {}

  // Sends an element through the graph. Blocks until it has been delivered, and throws the exceptions of the nodes.
  //
  // Throws LoopError on the thread of the graph's loop, and wherever waiting would be a deadlock between two loops: use
  // async_emit() there. Throws ClosedError after close(). If it blocks for 10 s, the log names the node that is busy.
  [[gnu::always_inline]] void emit(T value) const;
  // Like emit(value). The token notifies you when nothing references the element any more: see token.hpp.
  [[gnu::noinline]] void emit(T value, Token token) const;

  // Like emit(), but does not block: calls an Asio completion token with a std::exception_ptr.
  //
  // Elements enter the graph in the order of the calls. The graph lives at least until the completion.
  // Asio's cancellation ends only the wait, with operation_aborted. The call still takes effect, and drain() gets its error.
  template <class CompletionToken = asio::use_awaitable_t<>>
    requires(!std::is_same_v<std::remove_cvref_t<CompletionToken>, Token>)
  auto async_emit(T value, CompletionToken&& completion = {}) const;
  // Like emit(value, token), but does not block: calls an Asio completion token with a std::exception_ptr.
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_emit(T value, Token token, CompletionToken&& completion = {}) const;

  // Ends this source. Windows and partitions emit their remaining elements, and the nodes downstream end.
  //
  // Blocks until all elements and the end have been delivered. Throws the first exception of the remaining elements, or
  // else the first one that no emit() has thrown. Calling it twice has no effect.
  void close() const { close_outlet(*outlet_); }
  // Like close(), but does not block: calls an Asio completion token with a std::exception_ptr.
  //
  // Asio's cancellation ends only the wait, with operation_aborted. The call still takes effect, and drain() gets its error.
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_close(CompletionToken&& completion = {}) const;

  // Sends the elements of this stream to the node `other` too. `other` must take elements of type T.
  //
  // In a node with several inputs, such as zip(), this stream takes the input that it was disconnected from, or else
  // another disconnected input. Throws Error if there is none.
  //
  // `other` may lead back to this stream. In such a cycle, an element that comes back waits until the elements before it
  // have been delivered.
  void connect(const NodeHandle& other) const {
    connect_outlet(*outlet_, other, &detail::accepts<T>, &detail::recorded_type<T>);
  }
  // Stops sending elements to the node `other`. Throws Error if it is not connected.
  //
  // Elements that have reached `other` are still delivered. `other` does not end; a join continues without this input.
  void disconnect(const NodeHandle& other) const { disconnect_outlet(*outlet_, other); }

  // Sets what happens to elements that fail: see failure.hpp. Returns the same stream.
  Stream on_error(ErrorPolicy policy) const& { return with_policy(*this, std::move(policy)); }
  // The same for a variable. Returns a reference to it.
  Stream& on_error(ErrorPolicy policy) & { return with_policy(*this, std::move(policy)); }
  // Sets the name of the node in errors, logs and pictures. Returns the same stream.
  Stream named(std::string name) const& { return with_name(*this, std::move(name)); }
  // The same for a variable. Returns a reference to it.
  Stream& named(std::string name) & { return with_name(*this, std::move(name)); }

  // Calls op(stream) and returns its result, so that your own functions fit into a chain of nodes.
  template <class Op = Function>
  auto pipe(Op&& op) const {
    return detail::invoke(std::forward<Op>(op), *this);
  }

  // ---- nodes ----

  // Calls function(x, extra...) for each element x and emits the result. See nodes/map.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto map(F function, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_map, std::move(function));
  }
  // Like map() with a coroutine, but runs up to `parallelism` calls at a time. See nodes/map_async.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto map_async(F function, Size parallelism = 1, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_map_async, std::move(function), parallelism);
  }
  // Like map(), but calls a function that blocks on `threads` threads. See nodes/map_blocking.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto map_blocking(F function, Size threads = 1, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_map_blocking, std::move(function), threads);
  }
  // Like map(), but the function takes a vector of elements and returns one of results. See nodes/map_batches.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto map_batches(F function, BatchOptions options = {}, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_map_batches, std::move(function), options);
  }
  // Like map(), but the function receives the parts of a tuple as separate arguments. See nodes/starmap.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto starmap(F function, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_starmap, std::move(function));
  }
  // Emits one item of each tuple, pair or array, or a tuple of several items. See nodes/pluck.hpp.
  template <std::size_t... kIndices>
    requires(sizeof...(kIndices) > 0)
  auto pluck() const;
  // Emits one part of each element: an item, the value of a key, or a member. See nodes/pluck.hpp.
  template <class... Parts>
    requires(sizeof...(Parts) > 0)
  auto pluck(Parts... parts) const;
  // Rejects overloaded member functions, whose type is ambiguous. Use map() with a lambda.
  template <class Member = Function>
    requires std::is_same_v<Member, Function>
  void pluck(Member) const = delete;
  // Emits the items of each vector or other range one by one. See nodes/flatten.hpp.
  auto flatten() const;
  // Emits the items of each vector one by one. Another name for flatten(). See nodes/concat.hpp.
  auto concat() const;

  // Emits a running value, such as a sum. See nodes/accumulate.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto accumulate(F function, First first = {}, Second second = {}, Extra... extra) const {
    // After the function: [start, ][returns_state, ][with_state, ]extra...
    PENSTOCK_RETURN_LOCATED_WITH(true, F, make_accumulate, std::move(function));
  }
  // Emits a running value, such as a sum. Another name for accumulate(). See nodes/scan.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  auto scan(F function, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED_WITH(true, F, make_scan, std::move(function));
  }
  // Emits a running value for each key. See nodes/keyed_accumulate.hpp.
  template <class K = Function, class F = Function, class State, class First = NoExtra, class Second = NoExtra,
            class... Extra>
  auto keyed_accumulate(K key, F function, State start, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_keyed_accumulate, std::move(key), std::move(function), std::move(start));
  }
  // Emits a running value for each key, and limits the number of keys. See nodes/keyed_accumulate.hpp.
  template <class K = Function, class F = Function, class State, class First = NoExtra, class Second = NoExtra,
            class... Extra>
  auto keyed_accumulate(K key, F function, State start, KeyOptions options, First first = {}, Second second = {},
                        Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_keyed_accumulate, std::move(key), std::move(function), std::move(start), options);
  }
  // Calls function(state, x) with the state of the key of x, and emits the result. See nodes/keyed_process.hpp.
  template <class Out = void, class K = Function, class State, class F = Function>
  auto keyed_process(K key, State start, F function, const KeyedProcessOptions& options = {}) const;
  // Counts how often each distinct element has occurred. See nodes/frequencies.hpp.
  auto frequencies() const;

  // Passes the elements for which predicate(x, extra...) is true. See nodes/filter.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  Stream filter(F predicate, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_filter, std::move(predicate));
  }
  // Drops the elements for which predicate(x, extra...) is true. See nodes/remove.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  Stream remove(F predicate, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_remove, std::move(predicate));
  }
  // Passes every step-th element from number `start` to before `end`, like a slice of a list. See nodes/slice.hpp.
  Stream slice(Size start, std::optional<Size> end = {}, Size step = 1) const;
  // Passes elements up to the first one for which predicate(x, extra...) is true, then ends. See nodes/take_until.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  Stream take_until(F predicate, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_take_until, std::move(predicate));
  }
  // Drops duplicates: passes each distinct element once. See nodes/unique.hpp.
  Stream unique(UniqueOptions options = {}) const;
  // Drops duplicates: passes only the first element with each key(x). See nodes/unique.hpp.
  template <class Key = Function>
    requires(!std::is_same_v<Key, UniqueOptions>)
  Stream unique(Key key, UniqueOptions options = {}) const;

  // Groups elements into vectors of n (batches, a tumbling window by count). See nodes/partition.hpp.
  Stream<std::vector<T>> partition(Size n) const;
  // Groups elements into vectors of n, or fewer after options.timeout. See nodes/partition.hpp.
  Stream<std::vector<T>> partition(Size n, PartitionOptions options) const;
  // Groups elements with equal key(x) into vectors of n. See nodes/partition.hpp.
  template <class Key = Function>
  Stream<std::vector<T>> partition(Size n, Key key, PartitionOptions options = {}) const;
  // Groups elements into vectors of n with distinct keys. See nodes/partition_unique.hpp.
  template <class Key = Itself>
  Stream<std::vector<T>> partition_unique(Size n, Key key = {}, Keep keep = Keep::kFirst) const;
  // Groups elements into vectors of n distinct elements. See nodes/partition_unique.hpp.
  Stream<std::vector<T>> partition_unique(Size n, Keep keep) const;
  // Emits the elements of each `interval` as a vector (a tumbling window by time). See nodes/timed_window.hpp.
  Stream<std::vector<T>> timed_window(Interval interval) const;
  // Emits the elements of each `interval` as a vector, with options. See nodes/timed_window.hpp.
  Stream<std::vector<T>> timed_window(Interval interval, TimedWindowOptions options) const;
  // Emits the elements of each `interval` that have distinct keys. See nodes/timed_window_unique.hpp.
  template <class Key = Itself>
  Stream<std::vector<T>> timed_window_unique(Interval interval, Key key = {}, Keep keep = Keep::kFirst,
                                             TimedWindowOptions options = {}) const;
  // Emits the first element with each key in each `interval`. See nodes/timed_window_unique.hpp.
  template <class Key = Function>
  Stream<std::vector<T>> timed_window_unique(Interval interval, Key key, TimedWindowOptions options) const;
  // Emits the distinct elements of each `interval`. See nodes/timed_window_unique.hpp.
  Stream<std::vector<T>> timed_window_unique(Interval interval, TimedWindowOptions options) const;
  // Emits the distinct elements of each `interval`, the first or the last of each. See nodes/timed_window_unique.hpp.
  Stream<std::vector<T>> timed_window_unique(Interval interval, Keep keep, TimedWindowOptions options = {}) const;
  // Collects elements until you call flush(), which emits them as one vector. See nodes/collect.hpp.
  Collected<T> collect() const;

  // Emits the last n elements as a vector, for each element (a sliding window). See nodes/sliding_window.hpp.
  Stream<std::vector<T>> sliding_window(Size n, bool return_partial = true) const;
  // Computes aggregates over the last n elements (a sliding window): window(9).mean(). See nodes/window.hpp.
  template <std::convertible_to<std::size_t> Number>
  SlidingWindow<T> window(Number n) const;
  // Computes aggregates over the elements of the last `interval`: window(1min).mean(). See nodes/window.hpp.
  SlidingWindow<T> window(Interval interval) const;
  // Computes aggregates over the elements of the last `interval`, with options. See nodes/window.hpp.
  SlidingWindow<T> window(Interval interval, WindowOptions options) const;

  // Queues up to n elements, so that emit() does not wait for a slow sink. See nodes/buffer.hpp.
  Stream buffer(Size n) const;
  // Queues up to n elements on the given loop. See nodes/buffer.hpp.
  Stream buffer(Size n, TimeOptions options) const;
  // Emits each element `interval` after its arrival. See nodes/delay.hpp.
  Stream delay(Interval interval) const;
  // Emits each element `interval` after its arrival, with options. See nodes/delay.hpp.
  Stream delay(Interval interval, DelayOptions options) const;
  // Emits at most one element in each `interval`. emit() waits; nothing is dropped. See nodes/rate_limit.hpp.
  Stream rate_limit(Interval interval) const;
  // Emits at most one element in each `interval`, on the given loop. See nodes/rate_limit.hpp.
  Stream rate_limit(Interval interval, TimeOptions options) const;
  // Passes an element and drops those that follow within `interval`. See nodes/throttle.hpp.
  Stream throttle(Interval interval, TimeOptions options = {}) const;
  // Emits an element when no other has followed it for `interval`. See nodes/debounce.hpp.
  Stream debounce(Interval interval, TimeOptions options = {}) const;
  // Keeps only the newest element while nodes downstream are busy. See nodes/latest.hpp.
  Stream latest(TimeOptions options = {}) const;

  // Emits a tuple of the first elements of all streams, then of the second ones, and so on. See nodes/zip.hpp.
  template <class... Others>
  auto zip(const Others&... others) const;
  // Emits each element in a tuple with the latest elements of the other streams. See nodes/zip_latest.hpp.
  template <class... Others>
  auto zip_latest(const Others&... others) const;
  // Pairs each element with the latest row of a table that has its key. Call by() next. See nodes/look_up.hpp.
  template <class Row>
  auto look_up(const Stream<Row>& table, const LookUpOptions& options = {}) const;
  // Emits the latest elements of all streams whenever one of them emits. See nodes/combine_latest.hpp.
  template <class... Others>
  auto combine_latest(const Others&... others) const;
  // Merges streams: emits the elements of all of them in the order of arrival. See nodes/union_with.hpp.
  template <class... Others>
  Stream union_with(const Others&... others) const;
  // Merges streams. Another name for union_with(). See nodes/union_with.hpp.
  template <class... Others>
  Stream merge(const Others&... others) const;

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

  // Computes an aggregate for each key, and emits it at the end of the stream: by(&Sale::shop).count(). See totals.hpp.
  template <class Key = detail::OverloadedFunctionNeedsALambda>
  auto by(Key key, const TotalOptions& options = {}) const;
  // Computes one aggregate of all elements, and emits it at the end of the stream: total().count(). See totals.hpp.
  auto total() const;

  // Keeps the latest row of each key, as a table whose results follow updates and deletions. See table.hpp.
  template <class Key = Function, class Door = detail::TableDoor<T>>
  auto table(Key key, const TableOptions& options = {}) const {
    constexpr bool kIncluded = requires { sizeof(Door); };
    static_assert(kIncluded, "table() needs #include <penstock/table.hpp>");
    if constexpr (kIncluded) return Door::open(*this, std::move(key), options);
  }

  // Sends each element to the shard of key(x) (a shuffle). See nodes/exchange.hpp.
  template <class Key = detail::OverloadedFunctionNeedsALambda>
  auto exchange(Key key) const;
  // Sends all elements to one shard. See nodes/exchange.hpp.
  auto exchange() const;

  // Gives each element the time time_of(x), and makes watermarks. See event_time.hpp.
  template <class F = Itself, class Door = detail::TimeDoor<T>>
  auto event_time(F time_of, const EventTimeOptions& options = {}) const {
    return detail::time_door<Door>().event_time(*this, std::move(time_of), options);
  }
  // Computes aggregates of windows that follow each other in event time: tumbling(1min).count(). See event_time/windows.hpp.
  template <class Door = detail::TimeDoor<T>>
  auto tumbling(Interval size, const EventWindowOptions& options = {}) const {
    return detail::time_door<Door>().grid(*this, "tumbling", size, size, options);
  }
  // Computes aggregates of windows in event time that begin at every step. See event_time/windows.hpp.
  template <class Door = detail::TimeDoor<T>>
  auto hopping(Interval size, Interval step, const EventWindowOptions& options = {}) const {
    return detail::time_door<Door>().grid(*this, "hopping", size, step, options);
  }
  // Computes aggregates of elements that are less than `gap` apart in event time. See event_time/windows.hpp.
  template <class Door = detail::TimeDoor<T>>
  auto session(Interval gap, const SessionOptions& options = {}) const {
    return detail::time_door<Door>().session(*this, gap, options);
  }
  // Pairs each element with the latest one of another stream, in event time. See event_time/as_of.hpp.
  template <class B, class Door = detail::TimeDoor<T>>
  auto as_of(const Stream<B>& right, Interval tolerance, const EventJoinOptions& options = {}) const {
    return detail::time_door<Door>().as_of(*this, right, tolerance, options);
  }
  // Pairs the elements of two streams whose event times are close. See event_time/interval_join.hpp.
  template <class B, class Door = detail::TimeDoor<T>>
  auto interval_join(const Stream<B>& right, Interval lower, Interval upper,
                     const EventJoinOptions& options = {}) const {
    return detail::time_door<Door>().interval_join(*this, right, lower, upper, options);
  }
  // Calls your functions in the order of event time, with a state and timers for each key. See event_time/keyed_process.hpp.
  template <class Out = void, class K = Function, class State, class E = Function, class W = Function,
            class Door = detail::TimeDoor<T>>
    requires(!std::is_same_v<W, KeyedProcessOptions>)
  auto keyed_process(K key, State start, E on_element, W on_timer, const KeyedProcessOptions& options = {}) const {
    return detail::time_door<Door>().template keyed_process<Out>(*this, std::move(key), std::move(start),
                                                                 std::move(on_element), std::move(on_timer), options);
  }

  // Calls function(x, extra...) for each element. Ends a pipeline. See nodes/sink.hpp.
  template <class F = Function, class First = NoExtra, class Second = NoExtra, class... Extra>
  Sink sink(F function, First first = {}, Second second = {}, Extra... extra) const {
    PENSTOCK_RETURN_LOCATED(F, make_sink, std::move(function));
  }
  // Does not compile: sink() needs a function. See nodes/sink.hpp.
  template <class Missing = T>
  Sink sink() const;
  // Stores all elements in a vector, for tests and small results. See nodes/sink_to_vector.hpp.
  VectorSink<T> sink_to_vector() const;
  // Writes each element as a line of a text file. See nodes/sink_to_textfile.hpp.
  Sink sink_to_textfile(const std::string& path, TextFileOptions options = {}) const;

  // ---- to the cluster and back; defined in distributed_stream.hpp ----

  // Sends the elements to the workers of the current client's cluster. See distributed_stream.hpp.
  template <class Door = detail::ScatterDoor<T>>
  auto scatter() const {
    constexpr bool kIncluded = requires { sizeof(Door); };
    static_assert(kIncluded, "scatter() needs #include <penstock/distributed_stream.hpp>");
    if constexpr (kIncluded) {
      return Door::open(*this);
    } else {
      return *this;
    }
  }
  // Sends the elements to the workers of this client's cluster. See distributed_stream.hpp.
  DistributedStream<T> scatter(const Client& client) const;
  // Sends the elements to the workers of this client's cluster, with options. See scatter_options.hpp.
  DistributedStream<T> scatter(const Client& client, ScatterOptions options) const;
  // Sends the elements to the workers of the cluster, with options. See scatter_options.hpp.
  DistributedStream<T> scatter(ScatterOptions options) const;
  // Like scatter(). gather({.order = Order::kKey}) then keeps the order of elements with equal key(x).
  template <class Key = Function>
  DistributedStream<T> scatter_by(const Key& key) const;
  // Like scatter_by(key), with options. See scatter_options.hpp.
  template <class Key = Function>
  DistributedStream<T> scatter_by(const Key& key, ScatterOptions options) const;
  // Like scatter_by(key), for the cluster of this client. See scatter_options.hpp.
  template <class Key = Function>
  DistributedStream<T> scatter_by(const Key& key, const Client& client) const;
  // Like scatter_by(key), for the cluster of this client, with options. See scatter_options.hpp.
  template <class Key = Function>
  DistributedStream<T> scatter_by(const Key& key, const Client& client, ScatterOptions options) const;
  // Returns this stream, so that the same pipeline compiles with and without scatter().
  Stream gather() const { return *this; }
  // Returns this stream, so that the same pipeline compiles with and without scatter(). Ignores the options.
  Stream gather(const GatherOptions&) const { return *this; }

  // ---- for nodes ----
  Stream(const detail::GraphHold& hold, detail::Outlet<T>* outlet)
      : NodeHandle(hold, &outlet->node()), outlet_(outlet) {}
  detail::Outlet<T>& outlet() const { return *outlet_; }
  using NodeHandle::pin;

  // Adds a node downstream of this one: Node(context, arguments...).
  template <class Node, class... Arguments>
  [[gnu::cold, gnu::noinline]] Node& attach(Arguments&&... arguments) const;
  // Like attach(), for a node that emits nothing.
  template <class Node, class... Arguments>
  Sink attach_sink(Arguments&&... arguments) const {
    return Sink(hold_, &attach<Node>(std::forward<Arguments>(arguments)...));
  }
  // Returns a handle to a node that attach() has made.
  template <class Out>
  [[gnu::noinline]] Stream<Out> handle(detail::Outlet<Out>& node) const {
    return Stream<Out>(hold_, &node);
  }

 private:
  explicit Stream(std::pair<detail::GraphHold, detail::Outlet<T>*> source) : Stream(source.first, source.second) {}

  // These implement the members without "make_", for the extra arguments that the call has.
  template <class F, class... Extra>
  auto make_map(F function, Extra... extra) const;
  template <class F, class... Extra>
  auto make_map_async(F function, Size parallelism, Extra... extra) const;
  template <class F, class... Extra>
  auto make_map_blocking(F function, Size threads, Extra... extra) const;
  template <class F, class... Extra>
  auto make_map_batches(F function, BatchOptions options, Extra... extra) const;
  template <class F, class... Extra>
  auto make_starmap(F function, Extra... extra) const;
  template <class F, class... Extra>
  auto make_accumulate(F function, Extra... extra) const;
  template <class F, class... Extra>
  auto make_scan(F function, Extra... extra) const;
  template <class K, class F, class State, class... Extra>
  auto make_keyed_accumulate(K key, F function, State start, Extra... extra) const;
  template <class K, class F, class State, class... Extra>
  auto make_keyed_accumulate(K key, F function, State start, KeyOptions options, Extra... extra) const;
  template <class F, class... Extra>
  Stream make_filter(F predicate, Extra... extra) const;
  template <class F, class... Extra>
  Stream make_remove(F predicate, Extra... extra) const;
  template <class F, class... Extra>
  Stream make_take_until(F predicate, Extra... extra) const;
  template <class F, class... Extra>
  Sink make_sink(F function, Extra... extra) const;

  detail::Outlet<T>* outlet_;
};

namespace detail {

// The result of a call that a static_assert has refused, so that the calls after it compile. Never runs.
inline Stream<Unknown> refused_stream() { std::abort(); }

// Gives a node another name than its kind, which does not count as a name for persist().
template <class T>
Stream<T> of_kind(Stream<T> stream, const char* kind) {
  stream.pin()->life()->set_default_name(kind);
  return stream;
}

}  // namespace detail
}  // namespace penstock

#include "penstock/detail/stream_impl.hpp"
