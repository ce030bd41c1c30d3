// s.keyed_accumulate(key, f, start, options): emits a running value for each key, as a std::pair of key and state.
//
//   in   -a1----b5----a2---|
//   out  -(a,1)-(b,5)-(a,3)|      keyed_accumulate(letter, sum + number, 0)
//
// More parameters may follow: s.keyed_accumulate(key, f, start, options, returns_state, with_state, args...). All after
// `start` are optional, but their order is fixed.
//
// To emit something else than the state without copying that, or to forget keys, use nodes/keyed_process.hpp. The application can read
// the states: see key_states.hpp.
//
// Parameters:
// - key: a function of the element, or a pointer to a member. Its result needs std::hash and ==, or <.
// - f: combines the state of the key with the element, as in accumulate.hpp.
// - start: the first state of each key.
// - options.max_keys: the number of keys to remember. If there is one more, the least recently used key is evicted. If
//   that key occurs again, it begins with `start`. At least 1. Default: unlimited. The first eviction logs a warning.
// - returns_state, with_state, args...: as in accumulate.hpp. The second part of the pair is then the value that
//   accumulate() would emit.
//
// Errors: throws Error if max_keys is 0 or negative. If key or f throws, the node's error policy handles the exception
// (failure.hpp); by default, emit() throws it. The state then keeps its value, unless f changes it in place.
//
// Thread safety: key and f run on the thread that calls emit(); only one thread at a time may call it. In a graph with
// a loop, key and f run on the loop's thread, and any other thread may call emit(). emit() blocks until the result has
// been delivered.
//
// Example:
//
//   // Emits the number of orders for each symbol.
//   orders.keyed_accumulate(&Order::symbol, [](int count, const Order&) { return count + 1; }, 0).sink(show_count);
#pragma once

#include <functional>
#include <limits>
#include <optional>

#include "penstock/detail/invoke.hpp"
#include "penstock/detail/nodes/recent_keys.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/nodes/accumulate.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

inline bool needs_order(const NodeBase& node, std::size_t max_keys) {
  return max_keys != std::numeric_limits<std::size_t>::max() || node.snapshotter() != nullptr;
}

template <class K, class F, class T, class Key, class State>
class KeyedAccumulateNode : public Operator<KeyedAccumulateNode<K, F, T, Key, State>, T, std::pair<Key, State>>,
                            public StateAccess {
  using Item = std::pair<Key, State>;

 public:
  KeyedAccumulateNode(NodeContext context, K key, F function, State start, std::size_t max_keys)
      : Operator<KeyedAccumulateNode, T, Item>(std::move(context), "keyed_accumulate", kConsumingNode),
        StateAccess(&items_, typeid(&items_)),
        key_(std::move(key)),
        function_(std::move(function)),
        start_(std::move(start)),
        max_keys_(max_keys) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    RunningState<Item>* item = nullptr;
    call_user(
        *this, delivery,
        [&] {
          const Change change(*this);
          item = &item_of(detail::key_of(key_, std::as_const(value)));
          State& state = item->get().second;
          if constexpr (InPlace<F, State, T>) {
            detail::invoke(function_, state, std::as_const(value));
          } else {
            state = detail::invoke(function_, std::as_const(state), std::as_const(value));
          }
        },
        [&] {
          ++emitting_;
          item->push_down(*this, delivery);
          --emitting_;
        });
  }

  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    detail::count_key_of<Key, T>(samples, key_, element);
  }
  void prefetch_for(const Upcoming& next) override { detail::prefetch_keys<Key, T>(items_.by_key(), key_, next); }

  void saves(SavedState& saved) override {
    const Change change(*this);
    const auto keys = saved.keys<Key>();
    const auto states = saved.type<State>();
    items_.saves(
        saved, keys, [&](RunningState<Item>& item) { states.write(item.get().second); },
        [&](const Key& key) {
          State state = states.read();
          items_.use(key, [&] { return RunningState<Item>(Item(key, std::move(state))); });
        });
    saved.require_room(items_.size(), max_keys_);
  }

 private:
  // In a cycle, nodes downstream may still read a state. Then no key is evicted until they have finished.
  RunningState<Item>& item_of(const Key& key) {
    auto& item = items_.use(
        key, [&] { return RunningState<Item>(Item(key, start_)); }, needs_order(*this, max_keys_));
    while (emitting_ == 0 && items_.size() > max_keys_) {
      warn_of_evicted_key(*this, max_keys_);
      items_.drop_oldest();
    }
    return item;
  }

  const K key_;
  const F function_;
  const State start_;
  const std::size_t max_keys_;
  RecentKeys<Key, RunningState<Item>> items_;
  int emitting_ = 0;
};

// With returns_state or with_state: emits a pair of the key and what accumulate() would emit.
template <class K, class F, class T, class State, class Step,
          class Emitted = std::pair<KeyOf<K, T>, typename Step::template Emitted<State>>>
class KeyedAccumulateWithOutputNode : public Operator<KeyedAccumulateWithOutputNode<K, F, T, State, Step>, T, Emitted>,
                                      public StateAccess {
 public:
  KeyedAccumulateWithOutputNode(NodeContext context, K key, F function, State start, std::size_t max_keys)
      : Operator<KeyedAccumulateWithOutputNode, T, Emitted>(std::move(context), "keyed_accumulate", kConsumingNode),
        StateAccess(&states_, typeid(&states_)),
        key_(std::move(key)),
        function_(std::move(function)),
        start_(std::move(start)),
        max_keys_(max_keys) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    call_user(
        *this, delivery, [&]() -> Emitted { return step(std::as_const(value)); },
        [&](Emitted&& out) { this->push_down(std::move(out), delivery); });
  }

  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    detail::count_key_of<KeyOf<K, T>, T>(samples, key_, element);
  }
  void prefetch_for(const Upcoming& next) override {
    detail::prefetch_keys<KeyOf<K, T>, T>(states_.by_key(), key_, next);
  }

  void saves(SavedState& saved) override {
    const Change change(*this);
    const auto keys = saved.keys<KeyOf<K, T>>();
    const auto states = saved.type<State>();
    states_.saves(
        saved, keys, [&](State& state) { states.write(state); },
        [&](const KeyOf<K, T>& key) {
          State state = states.read();
          states_.use(key, [&] { return std::move(state); });
        });
    saved.require_room(states_.size(), max_keys_);
  }

 private:
  Emitted step(const T& value) {
    KeyOf<K, T> key = detail::key_of(key_, value);
    const Change change(*this);
    State& state = states_.use(
        key, [&] { return start_; }, needs_order(*this, max_keys_));
    while (states_.size() > max_keys_) {
      warn_of_evicted_key(*this, max_keys_);
      states_.drop_oldest();
    }
    auto out = Step::run(function_, state, value);
    return Emitted(std::move(key), std::move(out));
  }

  const K key_;
  const F function_;
  const State start_;
  const std::size_t max_keys_;
  RecentKeys<KeyOf<K, T>, State> states_;
};

}  // namespace detail

template <class T>
template <class K, class F, class State, class... Extra>
auto Stream<T>::make_keyed_accumulate(K key, F function, State start, Extra... extra) const {
  return make_keyed_accumulate(std::move(key), std::move(function), std::move(start), KeyOptions(),
                               std::move(extra)...);
}

template <class T>
template <class K, class F, class State, class... Extra>
auto Stream<T>::make_keyed_accumulate(K key, F function, State start, KeyOptions options, Extra... extra) const {
  const std::size_t max_keys = options.max_keys.at_least(1, "keyed_accumulate(): max_keys");
  using Form = detail::AccumulateArguments<State, Extra...>;
  auto bound = Form::bind(std::move(function), start, extra...);
  using Bound = decltype(bound);
  using Given = detail::StateOf<Form, Bound, T>;
  constexpr bool kFits = detail::can_accumulate<Bound, Given, T, detail::form_of<Form>()>();
  if constexpr (!kFits || !detail::KeyCall<K, T>::kFits) {
    return detail::refused_stream();
  } else {
    using Kept = detail::KeptState<Given>;
    using Step = detail::FunctionOfKept<Given, Bound>;
    using Output = typename detail::OutputOf<Step, Kept, T, Form::kReturnsState>::Type;
    using Node =
        std::conditional_t<Form::kReturnsState || Form::kWithState,
                           detail::KeyedAccumulateWithOutputNode<K, Step, T, Kept, detail::OutputStep<Form, Output>>,
                           detail::KeyedAccumulateNode<K, Step, T, detail::KeyOf<K, T>, Kept>>;
    return handle(attach<Node>(std::move(key), detail::on_kept_state<Given>(std::move(bound)),
                               detail::kept_state<Given>(std::move(start)), max_keys));
  }
}

}  // namespace penstock
