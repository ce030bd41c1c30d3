// s.keyed_process(key, start, f, options): calls f with the state of each element's key, and emits its result.
//
//   in   -a1-b5-a2-|
//   out  -1--5--3--|      keyed_process(letter, 0, sum += number)
//
// The function changes the state in place, so a large state is never copied. It gets the elements in the order of their arrival,
// and each result has the event time of its element, if that has one. For timers and the order of event time, see
// event_time/keyed_process.hpp. The application can read the states: see key_states.hpp. After scatter(), the function runs on
// workers: see distributed_keyed_process.hpp.
//
// The function may take a context as its third argument, which is valid during the call:
// - context.key() returns the key.
// - context.forget() removes the key and its state after the function has returned.
// - context.emit(x) emits any number of results after the function has returned. It needs their type, as in
//   keyed_process<Alert>(...), and a function that returns nothing.
//
// Parameters:
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <.
// - start: the state of a new key.
// - f: a function of (State&, const T&) or (State&, const T&, auto& context).
// - options.max_keys: the number of keys that can have a state. Default: 10 million.
// - options.expire_after: forgets a key that has had no element for this long, by the clock. With persist(), the time between two
//   runs does not count. A graph without a loop gets the default one. No key expires after the end of the stream. Default: unlimited.
//
// Errors: throws Error for invalid options. The node's error policy (failure.hpp) applies if a function throws. This call then
// emits nothing and does not forget its key, but its changes of the state stay. retry() is not possible. A reached limit is an
// outage (error.hpp).
//
// Thread safety: the functions run on the graph's loop. Without a loop, they run on the thread that calls emit(), and only one
// thread at a time may call it. emit() blocks until the results have been delivered.
//
// Example:
//
//   // Numbers the orders of each symbol, and begins again after a quiet hour.
//   orders.keyed_process(&Order::symbol, 0, [](int& count, const Order&) { return ++count; }, {.expire_after = 1h});
#pragma once

#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/kept_state.hpp"
#include "penstock/detail/calls/key_step.hpp"
#include "penstock/detail/graph/viewed_input.hpp"
#include "penstock/detail/nodes/key_expiry.hpp"
#include "penstock/detail/nodes/recent_keys.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

// The node of keyed_process(). It keeps a state for each key, in the order of their last use, and calls the function
// with it. One such call is a *step*. With kReturns, the function returns its output, and otherwise it calls
// context.emit(). Derived is void, or the subclass for workers, which has its own receive() and expire().
template <class T, class Out, bool kReturns, class Key, class State, class F, class Derived = void>
class KeyedStepNode
    : public Operator<
          std::conditional_t<std::is_void_v<Derived>, KeyedStepNode<T, Out, kReturns, Key, State, F>, Derived>, T, Out>,
      public StateAccess {
  friend Derived;
  using K = KeyOf<Key, T>;
  using Context = StepContext<K, std::conditional_t<kReturns, void, Out>>;
  using Slot = UsedState<State>;

 public:
  KeyedStepNode(const NodeContext& context, Key key, State start, F function, const KeyedProcessOptions& options)
      : KeyedStepNode::Operator(context, "keyed_process", kConsumingNode),
        StateAccess(&slots_, typeid(&slots_)),
        key_(std::move(key)),
        start_(std::move(start)),
        function_(std::move(function)),
        max_keys_(options.max_keys.at_least(1, "keyed_process(): max_keys")),
        expiry_(method<&KeyedStepNode::expire>(this), options) {}

  void receive(const T& value, Delivery& delivery) {
    input_.lend(*this, value, delivery, [&](const T& input) { process(input, expiry_.now(), delivery); });
  }
  void process(const T& value, Duration now, Delivery& delivery) {
    const K& key = detail::key_of(key_, value);
    Context context(key);
    if constexpr (kReturns) {
      Out result = step(value, now, context);
      if (context.forgets()) forget(key);
      this->push_down(std::move(result), delivery);
    } else {
      step(value, now, context);
      if (context.forgets()) forget(key);
      if (context.emitted().empty()) note_dropped(*this);
      for (auto&& result : context.emitted()) this->push_down(std::move(result), delivery);
    }
  }
  void flush(Delivery& /*delivery*/) { expiry_.stop(); }

  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    detail::count_key_of<K, T>(samples, key_, element);
  }
  void prefetch_for(const Upcoming& next) override { detail::prefetch_keys<K, T>(slots_.by_key(), key_, next); }
  const char* why_no_retry() const override { return "changes its state in place, so it cannot retry an element"; }

  void saves(SavedState& saved) override {
    const Change change(*this);
    saved.setting("order", "arrival");
    const auto keys = saved.keys<K>();
    const auto states = saved.type<State>();
    expiry_.saves(saved);
    const auto write = [&](Slot& slot) {
      states.write(slot.state);
      saved.number(static_cast<std::uint64_t>(slot.used.count()));
    };
    slots_.saves(saved, keys, write, [&](const K& key) {
      Slot slot{states.read(), Duration(static_cast<Duration::rep>(saved.number(0)))};
      saved.require(slot.used >= Duration::zero());
      slots_.use(key, [&] { return std::move(slot); });
    });
  }
  void on_restored(Delivery& /*delivery*/) override { expire(); }

 private:
  // Clears `is_running_` at the end of a step, also after an exception.
  struct Running {
    ~Running() { is_running = false; }
    bool& is_running;
  };

  // Finds or creates the state of the key, and calls the function. The Change keeps readers of states_of() out.
  auto step(const T& value, Duration now, Context& context) {
    if (std::exchange(is_running_, true)) refuse_nested_step(*this);
    const Running until_the_end{is_running_};
    const Change change(*this);
    if (expiry_.is_on()) drop_idle(now);  // a busy loop delays the timer
    if (slots_.size() >= max_keys_ && slots_.find(checked_key(context.key())) == nullptr) refuse_key(*this, max_keys_);
    // The last argument keeps the keys in the order of their use, which only expiry and snapshots need.
    Slot& slot = slots_.use(
        context.key(),
        [&] {
          return Slot{start_, now};
        },
        expiry_.is_on() || this->snapshotter() != nullptr);
    slot.used = now;
    if (expiry_.is_on()) expiry_.watch(slots_.oldest().used);
    return run_step(function_, slot.state, value, context);
  }

  void forget(const K& key) {
    const Change change(*this);
    slots_.erase(key);
  }

  void drop_idle(Duration now) {
    while (slots_.size() > 0 && expiry_.is_due(slots_.oldest().used, now)) slots_.drop_oldest();
  }

  virtual void expire() {
    const Change change(*this);
    drop_idle(expiry_.now());
    if (slots_.size() > 0) expiry_.watch(slots_.oldest().used);
  }

  const Key key_;
  const State start_;
  const F function_;
  const std::size_t max_keys_;
  RecentKeys<K, Slot> slots_;
  KeyExpiry expiry_;
  [[no_unique_address]] InputOf<Out> input_;
  bool is_running_ = false;  // a step is running, so the function must not emit into this node
};

// Returns the type of the output, or void after a compiler error.
template <class T, class Out, class K, class State, class F>
auto step_output() {
  using Context = StepContext<KeyOf<K, T>, Out>;
  if constexpr (!Known<T> || !KeyCall<K, T>::kFits) {
    return std::type_identity<void>();
  } else if constexpr (!StepFunction<F, State, T, Context> || CopiesState<F, State, T, Context>) {
    static_assert(std::is_void_v<F>,
                  "keyed_process(key, start, f) needs f(State& state, const T& element) or f(State& state, const T& "
                  "element, auto& context), where State is the type of start. f must not be mutable");
    return std::type_identity<void>();
  } else {
    using Result =
        decltype(detail::run_step(std::declval<const FunctionOfKept<State, F>&>(), std::declval<KeptState<State>&>(),
                                  std::declval<const T&>(), std::declval<Context&>()));
    constexpr bool kReturns = std::is_void_v<Out>;
    constexpr bool kFits = kReturns != std::is_void_v<Result> && !AwaitableResult<Result>;
    static_assert(kFits,
                  "the function of keyed_process(...) must return its output, and that of keyed_process<Out>(...) must "
                  "return nothing and call context.emit(). Neither can be a coroutine");
    return std::conditional<kFits, std::conditional_t<kReturns, Result, Out>, void>();
  }
}

}  // namespace detail

template <class T>
template <class Out, class K, class State, class F>
auto Stream<T>::keyed_process(K key, State start, F function, const KeyedProcessOptions& options) const {
  using Given = detail::Stored<State>;
  using Result = typename decltype(detail::step_output<T, Out, K, Given, F>())::type;
  if constexpr (std::is_void_v<Result>) {
    return detail::refused_stream();
  } else {
    using Node = detail::KeyedStepNode<T, Result, std::is_void_v<Out>, K, detail::KeptState<Given>,
                                       detail::FunctionOfKept<Given, F>>;
    return handle(attach<Node>(std::move(key), detail::kept_state<Given>(std::move(start)),
                               detail::on_kept_state<Given>(std::move(function)), options));
  }
}

}  // namespace penstock
