// The base classes of nodes. Inlet receives elements, Outlet passes them on, and Operator does both. A new node derives
// from Operator and implements receive(); see nodes/map.hpp.
#pragma once

#include <any>
#include <atomic>
#include <concepts>
#include <exception>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/graph/cycles.hpp"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/downstreams.hpp"
#include "penstock/detail/graph/element_calls.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/inlet.hpp"
#include "penstock/detail/graph/node_life.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "penstock/failure.hpp"
#include "penstock/loop.hpp"

namespace penstock {
class SavedState;
}

namespace penstock::detail {

class Cancellable;
class ElementObserver;
class NodeMeter;
class OutletBase;
class NodeSnapshotter;
class SourceControl;
struct EdgeUse;
struct NodeFiles;
struct NodeReport;
struct NodeSequence;
struct Timing;

// The kind of a node that persist() need not save, because it stores no elements or makes barriers wait behind them.
// It compiles faster than an empty saves().
struct Stateless {
  const char* kind;
};

// NodeBase::saves() throws this for a custom node that has not overridden it, so that persist() can refuse that node.
struct UndeclaredState {};

class NodeBase {
 public:
  // `kind` must have static storage, like a string literal.
  NodeBase(NodeContext context, const char* kind, NodeFacts facts = {});
  NodeBase(NodeContext context, Stateless kind, NodeFacts facts = {});
  virtual ~NodeBase();
  NodeBase(const NodeBase&) = delete;
  NodeBase& operator=(const NodeBase&) = delete;

  // Called once, after the node was added to its graph. Starts timers, for example.
  virtual void start();

  // Called on the node's thread after the node was destroyed, normally just before the destructor. A coroutine that
  // still runs may have pinned the node; then the destructor runs later. Must release everything that waits in the
  // node.
  virtual void dismantle();

  // Returns null if ErrorPolicy::retry() is possible. Otherwise returns the reason, which follows the node's name in
  // the error.
  virtual const char* why_no_retry() const;
  // For a node that cannot retry: lets the functions before it wait out their outages. Returns false if it has none.
  virtual bool waits_out_upstream();

  // Nodes whose errors belong to this one. on_error() sets their policy too.
  virtual std::vector<NodePtr> hidden_nodes();

  // Called when a dead-letter stream is connected, for nodes that normally do not see the elements.
  virtual void wants_elements();
  // Why elements, and therefore emits, are waiting in this node. Call it on the node's thread.
  struct Holdup {
    const char* why = nullptr;  // follows the node's name in a message; null: nothing waits
    bool from_outside = false;  // something outside the graph, such as a coroutine or the cluster, may end the wait
  };
  virtual Holdup holdup() const;
  // Called when waiting emits would wait forever, because no element can arrive at the other inputs. Makes them fail.
  // Returns false if none wait.
  virtual bool refuse_vain_waits();
  // For zip(): an element has failed in an earlier node. It would have come into this inlet next. If that is null, its
  // place is unknown.
  virtual void lacks_element(const Upstreams* inlet, const NodeBase& failed, Delivery&);

  // The number of elements or open windows that only further elements or the end of the stream release. If it is not 0 when
  // the stream has ended, that is an error. Call it on the node's thread.
  virtual std::size_t unflushed_elements() const;
  // The number of elements that drain() waits for in this node. The log reports them if the graph is destroyed.
  virtual std::size_t queued_elements() const;
  bool awaits_flush() const { return unflushed_elements() > 0 && !life_->has(NodeLife::kWithholdsResults); }
  // Emits these elements although the stream has not ended, because they may come back through a cycle.
  virtual void flush_in_cycle(Delivery&);
  // Whether all elements that come after such a flush are late.
  virtual bool has_final_flush() const;
  // For a node with an incomplete batch: makes the delivery wait until that has left.
  virtual void hold_until_emitted(Delivery&);

  // Called when the smallest watermark of the inputs has advanced, and sometimes again with the same one. Returns the
  // watermark to pass on: an earlier one if the node holds elements back, or kUntimed.
  virtual EventNanos on_watermark(EventNanos watermark, Delivery&) { return watermark; }
  // Call it after elements that have held the watermark back were pushed with this delivery.
  void release_watermark(Delivery& delivery) {
    if (delivery.event_time() != kUntimed) [[unlikely]]
      renew_watermark(delivery);
  }
  void renew_watermark(Delivery& delivery);
  // For nodes whose output has other times than their input. Called with shape_mutex(), on any thread.
  virtual void change_timing(Timing&) const;

  // Adds the figures that only the node knows to a report for the dashboard. Called with shape_mutex(), on any thread.
  virtual void report(NodeReport&) const;
  // With show_elements, it is called before an element enters the inlet. A keyed node calls count_key() of state/shown_keys.hpp.
  virtual void show_key(const Upstreams& inlet, const void* element, ElementObserver& samples) const;
  // Says what persist() saves: see saved_state.hpp. It is called when the node passes a barrier on.
  virtual void saves(SavedState& saved);
  // Called on the node's thread, after all nodes were loaded from a snapshot and before their first element.
  virtual void on_restored(Delivery&);
  // Called on the node's thread when a signal ends run(), after the last snapshot. run() waits for the delivery.
  virtual void before_exit(Delivery&);
  // Null unless the graph is persisted.
  NodeSnapshotter* snapshotter() const { return snapshotter_.load(std::memory_order_acquire); }
  // Takes ownership.
  void set_snapshotter(NodeSnapshotter* snapshotter) { snapshotter_ = snapshotter; }
  // Null unless somebody watches the node.
  NodeMeter* meter() const { return meter_.load(std::memory_order_acquire); }
  NodeMeter& need_meter() PENSTOCK_REQUIRES(shape_mutex());
  // Null unless the node helps to keep the order of a local graph: see runtime/graph/sequence/.
  NodeSequence* sequence() const { return sequence_.load(std::memory_order_acquire); }
  NodeSequence& need_sequence() PENSTOCK_REQUIRES(shape_mutex());
  // Null unless the node has declared files: see runtime/graph/node_files.hpp.
  Owned<NodeFiles>& files() PENSTOCK_REQUIRES(shape_mutex()) { return declared_files_; }

  // All inputs, in the order in which they were joined.
  virtual std::vector<Upstreams*> inlets();

  // These functions return the node in one of its roles, or null if it does not have that role. A sink has no outlet, and
  // a join is no inlet itself, because it has a port for each input.
  OutletBase* as_outlet() const;
  Upstreams* as_inlet() const;
  SourceControl* as_source() const;
  Cancellable* as_cancellable() const;

  const NodeContext& context() const { return life_->context(); }
  const Shared<Graph>& graph() const { return context().graph; }
  [[gnu::always_inline]] Loop* loop() const { return context().domain->loop(); }
  // Returns the loop of a node that needs one: `option`, the graph's loop, or the default loop.
  Loop& need_loop(const LoopRef& option);

  const char* kind() const { return life_->kind(); }
  NodeFacts facts() const { return life_->facts(); }
  const Shared<NodeLife>& life() const { return life_; }

  // False for nodes into which other threads push elements. They are destroyed only together with their graph.
  bool can_be_destroyed() const { return life_->can_be_destroyed(); }

  // The name and the policy may change while elements pass.
  std::string name() const { return life_->name(); }
  virtual void set_name(std::string name);
  void set_dead_letter(Inlet<Failure>* inlet);
  void set_error_kind(ErrorPolicy::Kind kind) { life_->set_error_kind(kind); }
  // Throws Error if the node cannot retry. A pause needs a loop, so a graph without one gets the default loop.
  void set_retry(ErrorPolicy::Retry retry);
  ErrorPolicy::Retry retry() const;
  // Returns nothing if the policy allows no further attempt after this error. Call it on the node's thread.
  std::optional<Duration> pause_before_retry(const std::exception_ptr& error, Retried& so_far);
  // Calls `then` after such a pause, unless the node was destroyed. A signal shortens the pauses of wait_out().
  void after_pause(Duration pause, Loop::Callback then);
  // The part of a pause to wait for before it is checked again. 0 if the pause is over.
  Duration next_part_of(Duration pause) const;
  // Null removes the dead-letter stream.
  void replace_dead_letter(Inlet<Failure>* inlet) PENSTOCK_REQUIRES(shape_mutex());
  Inlet<Failure>* dead_letter() const;
  bool dead_letter_closes_cycle() const { return is_careful() && care_.load()->closes_cycle; }
  // Whether the policy needs the failed element, for a retry or a dead-letter stream. See runtime/graph/errors/attempts.hpp.
  bool is_careful() const { return care_.load(std::memory_order_relaxed) != nullptr; }

  // Passes a mark to the downstream nodes, if there are any.
  void pass_down(Mark mark, Delivery& delivery);
  void pass_to_dead_letter(Mark mark, Delivery& delivery);

  // Applies the node's error policy. Thread-safe.
  void handle_error(std::exception_ptr error, Delivery& delivery);
  // Applies the policy without another retry.
  void give_up(std::exception_ptr error, std::any element, Delivery& delivery);
  // The same for an element that has failed in the node with this name, if the name is not empty.
  void give_up(std::exception_ptr error, std::any element, Delivery& delivery, std::string node);

  // Calls action() and returns the exception that it throws or passes to handle_error(), without applying the policy.
  // Requires is_careful().
  template <class Action>
  std::exception_ptr caught(Action&& action) {
    std::exception_ptr error;
    std::exception_ptr** const catcher = &care_.load()->catcher;
    std::exception_ptr* const before = std::exchange(*catcher, &error);
    try {
      action();
    } catch (...) {
      error = std::current_exception();
    }
    *catcher = before;
    return error;
  }

  // Wraps a callback for the loop, so that it does nothing if the node has been destroyed.
  template <class F>
  auto while_alive(F function) {
    return WhileAlive<F>(life_, std::move(function));
  }

 protected:
  void cannot_be_destroyed() { life_->cannot_be_destroyed(); }

 private:
  // State for policies that need the failed element. Most nodes have none.
  struct Care {
    static constexpr std::uint64_t kNotKnown = ~std::uint64_t{0};
    std::atomic<Inlet<Failure>*> dead_letter{nullptr};
    std::atomic<bool> closes_cycle{false};  // whether the edge to the dead-letter stream closes a cycle
    // The cached result of fails_into_itself(): twice the shape version, plus 1 if it is true.
    std::atomic<std::uint64_t> leads_back{kNotKnown};
    std::atomic<unsigned> retry_times{0};
    std::atomic<std::chrono::nanoseconds> retry_pause{};
    std::atomic<std::chrono::nanoseconds> longest_outage_pause{};
    // These are used on the node's thread only.
    std::exception_ptr* catcher = nullptr;  // set by caught()
    WarningLimit outage_notices{std::chrono::minutes{1}};
  };
  Care& need_care();
  void send_dead_letter(Failure failure, Delivery& delivery);
  bool leads_back(NodeBase& errors);

  const Shared<NodeLife> life_;
  std::atomic<Care*> care_{nullptr};                    // owned; never replaced once created
  std::atomic<NodeMeter*> meter_{nullptr};              // the same
  std::atomic<NodeSnapshotter*> snapshotter_{nullptr};  // the same
  std::atomic<NodeSequence*> sequence_{nullptr};        // the same
  Owned<NodeFiles> declared_files_ PENSTOCK_GUARDED_BY(shape_mutex());
};

// Declares a file that the node writes, so that no source of its graph reads it. Throws Error if one that has started would.
void declare_output(NodeBase& sink, const std::string& path);
// A source calls it when it starts. Throws Error if it would read the output of its graph, and WrongResult if it would
// add its elements to the output of an earlier run.
void check_files_of(NodeBase& source);

// Removes the node from its graph, so that no element enters or leaves it. The node is freed when no callback can be
// inside it; until then drain() waits. Thread-safe, except in a graph without a loop: call it on the emitting thread
// there.
void destroy(NodeBase& node);

// For the dashboard: so many of the elements that a sink has taken have not arrived yet, or wait in another node.
void note_unwritten(const NodeBase& sink, std::size_t elements);
// For the dashboard: so many elements end in the node without a result or an error. Nodes with the fact `filters` need not call it.
[[gnu::cold]] void note_dropped(const NodeBase& node, std::size_t elements = 1) noexcept;
// For the dashboard: the next error of the node belongs to none of the elements that it has taken.
void note_rowless_error(const NodeBase& node);

// For change_timing() of a node whose results have no times.
void remove_times(Timing& timing);

// Whether the policy of the node needs each element, to try it again after an error.
bool may_retry(const NodeBase& node);

// Returns false for an outage, a full node and a lack of memory.
bool is_fault_of_element(const std::exception_ptr& error);

// Whether the inlet takes the elements of a dead-letter stream.
bool takes_failures(Upstreams& inlet);

// The neighbours of a node, each once, in the order of connecting.
std::vector<NodePtr> upstreams_of(NodeBase& node);
std::vector<NodePtr> downstreams_of(NodeBase& node);

// For an element that passes an edge which closes a cycle. It enters the inlet after the current round of deliveries.
// This keeps the stack of a cyclic graph short.
void push_in_next_round(Upstreams& inlet, NodeBase& from, void* value, bool last, const ElementCalls& calls,
                        Delivery& delivery, MeterTurn turn = {});
// The same for a barrier, which must not overtake such elements.
void pass_in_next_round(Upstreams& inlet, NodeBase& from, Mark barrier, Delivery& delivery);

// The part of Outlet that does not depend on the element type.
class OutletBase {
 public:
  virtual NodeBase& node() = 0;
  Downstreams& downstreams() { return downstreams_; }
  const Downstreams& downstreams() const { return downstreams_; }

  // Throws Error if the elements cannot be copied and there is a downstream already.
  void check_can_connect() const;
  // `inlet` must take elements of this type: see Outlet<T>::connect().
  void add_downstream(Upstreams& inlet) {
    check_can_connect();
    downstreams_.connect(&inlet, *this);
  }
  bool disconnect(Upstreams* inlet) { return downstreams_.disconnect(inlet, *this); }

  // Passes the end of the stream on.
  void end_down(Delivery& delivery) { downstreams_.pass(kEndMark, delivery, *this); }

  // Gives a hint to the downstreams: see upcoming.hpp.
  void prefetch_down(const Upcoming& next);

  // Ends a source: it emits no more elements. Call end_down() afterwards. The first call only.
  void close();

 protected:
  ~OutletBase() = default;

  // For the dashboard: the next element that is pushed stands for so many more.
  void count_more(std::size_t elements);

  // `value` is const unless it may be moved. The arguments of push_down() come first, to stay in their registers.
  [[gnu::noinline]] void push_to_all(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls);

  Downstreams downstreams_;

 private:
  // push_to_all() chooses among these paths. The first is for a stream that no snapshot or sequencer needs.
  [[gnu::noinline]] void push_to_branches(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls,
                                          bool counts);
  [[gnu::noinline]] void push_watched(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls);
  [[gnu::noinline]] void push_to_sequencer(void* value, Delivery& delivery, bool may_move, const ElementCalls& calls);
  [[gnu::noinline]] void push_with_clock(void* value, bool may_move, const ElementCalls& calls, Delivery& delivery);
  // Serves all cases. Returns whether the element had a turn in which a downstream node has run long.
  [[gnu::noinline]] bool push_inspected(void* value, bool may_move, const ElementCalls& calls, Delivery& delivery,
                                        EdgeUse&& use);

  virtual bool can_copy() const = 0;  // whether the elements can be copied
  virtual void on_close() {}          // called on the thread where elements pass
};

// Call it after an edge of `outlet` was removed or its stream has ended. Stops sources whose elements nobody needs any
// more.
void tell_sources(OutletBase& outlet);

// Passes elements to all downstreams, in the order in which they were connected.
template <class T>
class Outlet : public OutletBase {
 public:
  using Element = T;

  void connect(Inlet<T>* inlet) { add_downstream(*inlet); }

  // Inlined for the usual case of one downstream, so that a hop costs little more than a virtual call.
  [[gnu::always_inline]] void push_down(T value, Delivery& delivery)
    requires(kPassing<T> == Passing::kRegister)
  {
    if (Upstreams* only = downstreams_.only()) [[likely]]
      return to(only)->push(value, delivery);
    push_otherwise<T>(value, delivery);
  }

  [[gnu::always_inline]] void push_down(const T& value, Delivery& delivery)
    requires(kPassing<T> == Passing::kReference)
  {
    if (Upstreams* only = downstreams_.only()) [[likely]]
      return to(only)->push(value, delivery);
    push_otherwise<const T&>(value, delivery);
  }

  // Moves the value into the last downstream.
  [[gnu::always_inline]] void push_down(T&& value, Delivery& delivery)
    requires(kPassing<T> != Passing::kRegister)
  {
    if (Upstreams* only = downstreams_.only()) [[likely]] {
      return to(only)->push(std::move(value), delivery);
    }
    push_otherwise<T&&>(std::move(value), delivery);
  }

 protected:
  ~Outlet() = default;

 private:
  bool can_copy() const final { return kPassing<T> != Passing::kMove; }
  static Inlet<T>* to(Upstreams* inlet) { return static_cast<Inlet<T>*>(inlet); }

  // Most elements of a watched stream are only counted here. U is a reference, or T for a small value, whose address
  // would keep it out of registers in push_down() too.
  template <class U>
  [[gnu::noinline]] void push_otherwise(U value, Delivery& delivery) {
    if (OutletMeter* const meter = downstreams_.direct(); meter != nullptr && meter->count_direct()) {
      const InWatchedGraph in_graph(*meter);
      return to(meter->direct_inlet())->push(static_cast<U&&>(value), delivery);
    }
    U stored = static_cast<U&&>(value);
    push_to_all(const_cast<T*>(std::addressof(stored)), delivery, !std::is_lvalue_reference_v<U>, kElementCalls<T>);
  }
};

// The output type of a sink.
struct Nothing {};

template <>
class Outlet<Nothing> {
 public:
  void end_down(Delivery&) {}
};

// A node that takes In and emits Out. Derived implements
//   template <class U> void receive(U&& value, Delivery& delivery);   // U is const In& or In
// and emits results with push_down(). If receive() throws, the node's error policy applies. A receive() that is
// noexcept is faster. Elements that are left at the end of the stream are emitted in flush().
template <class Derived, class In, class Out>
class Operator : public NodeBase, public Receiver<Derived, In>, public Outlet<Out> {
 public:
  using NodeBase::NodeBase;

  NodeBase& node() final { return *this; }

  // Called at the end of the stream, before the downstreams end.
  [[gnu::always_inline]] void flush(Delivery&) {}

  void flush_in_cycle(Delivery& delivery) override {
    auto& self = static_cast<Derived&>(*this);
    constexpr bool kFlushes = requires { self.flush(delivery); };
    static_assert(kFlushes, "flush() of a node must be public and take a penstock::Delivery&: see own_node.hpp");
    if constexpr (kFlushes) self.flush(delivery);
  }
  void end_now(Delivery& delivery) override {
    Operator::flush_in_cycle(delivery);
    this->end_down(delivery);
  }
};

// Lets a function return its result in place. A std::optional would move it.
template <class Result>
union ResultPlace {
  struct Filled {
    ~Filled() { place.result.~Result(); }
    ResultPlace& place;
  };
  ResultPlace() {}
  ~ResultPlace() {}

  Result result;
};

// Calls a user function. If it throws, the node's error policy applies. Otherwise calls use(result), or use() if there
// is no result. Exceptions from use() pass through.
template <class Function, class Use>
void call_user(NodeBase& node, Delivery& delivery, Function&& function, Use&& use) {
  using Result = std::invoke_result_t<Function&>;
  if constexpr (std::is_void_v<Result>) {
    try {
      function();
    } catch (...) {
      node.handle_error(std::current_exception(), delivery);
      return;
    }
    use();
  } else if constexpr (std::is_trivially_default_constructible_v<Result> && std::is_trivially_copyable_v<Result>) {
    Result result;
    try {
      result = function();
    } catch (...) {
      node.handle_error(std::current_exception(), delivery);
      return;
    }
    use(std::move(result));
  } else {
    ResultPlace<Result> place;
    try {
      ::new (static_cast<void*>(std::addressof(place))) Result(function());
    } catch (...) {
      node.handle_error(std::current_exception(), delivery);
      return;
    }
    const typename ResultPlace<Result>::Filled until_the_end{place};
    use(std::move(place.result));
  }
}

}  // namespace penstock::detail
