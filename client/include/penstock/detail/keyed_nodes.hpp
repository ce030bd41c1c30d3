// The two nodes of keyed_process() on a distributed stream: RemoteStepNode without timers, and RemoteTimedNode with
// timers. distributed_keyed_process.hpp makes them. Each is the local node, so it has the same order, limits and saved
// state. But workers call the user's functions in advance, and the node only replays the *effects* of these calls, such
// as results and timers.
//
// KeyedRounds (keyed_rounds.hpp) organises that, and explains *steps*, *batches* and *rounds*. This file adds the code
// that needs the program's types. The node with timers needs penstock/event_time.hpp only when a program uses it.
#pragma once

#include <any>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/key_calls.hpp"
#include "penstock/detail/keyed_rounds.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/nodes/keyed_process.hpp"

namespace penstock::detail {

// Stores the typed elements and keys of both batches, to which KeyedRounds refers by index and by number. A batch has
// one value for each step with an element, in the same order.
template <class T, class K>
class RoundsOf : public KeyedRounds {
 protected:
  using KeyedRounds::KeyedRounds;
  ~RoundsOf() = default;

  // Keeps the value of a new element, and queues the element. admit() later gets the value from take_entered().
  void store(T value, Duration clock, Delivery& delivery) {
    entered_.push_back(std::move(value));
    enter(clock, delivery);
  }
  T take_entered() {
    T value = std::move(entered_.front());
    entered_.pop_front();
    return value;
  }
  // Adds a step for an element that the user's function will get. `key` is the key function.
  template <class Key>
  void add_call(T value, RoundElement element, const Key& key) {
    const T& stored = next_->values.emplace_back(std::move(value));
    const auto encode = [&](std::string& out) {
      penstock::encode(stored, out);
      return next_->number_of(checked_key<K>(detail::key_of(key, stored)));
    };
    const absl::FunctionRef<KeyNumber(std::string&)> erased = encode;
    add_step(std::move(element), &erased);
  }
  // Adds a step for an element that no function gets, because it is late or has an error.
  void add_without_call(T value, RoundElement element) {
    next_->values.push_back(std::move(value));
    add_step(std::move(element), nullptr);
  }

  T& value_at(std::size_t index) { return present_->values[index]; }
  const K& key_at(KeyNumber number) const { return *present_->keys[number]; }
  KeyNumber number_of(const K& key) { return present_->number_of(key); }

 private:
  // The values and keys of one batch. number_of() gives a new key the next number, and `keys` maps numbers back to
  // keys.
  struct Batch {
    KeyNumber number_of(const K& key) {
      const auto [entry, is_new] = numbers.try_emplace(key, static_cast<KeyNumber>(keys.size()));
      if (is_new) keys.push_back(&entry->first);
      return entry->second;
    }

    std::deque<T> values;
    KeyMap<K, KeyNumber> numbers;
    std::vector<const K*> keys;
  };

  void forget_key_numbers() final {
    present_->numbers.clear();
    present_->keys.clear();
  }
  void turn_batch() final {
    forget_key_numbers();
    present_->values.clear();
    std::swap(present_, next_);
  }
  std::any failed_element(std::size_t index) final {
    if constexpr (kRetriable<T>) return Carefully<T>::to_any(std::addressof(value_at(index)), true);
    return {};
  }

  std::deque<T> entered_;
  Batch one_;
  Batch other_;
  Batch* present_ = &one_;
  Batch* next_ = &other_;
};

// ---- in the order of arrival

// Takes the place of the user's function in the local node without timers. It replays the effects of the call from a
// worker, and calls the function only if the client must make the call itself. With kReturns, the function returns its
// result instead of emitting results.
template <class Out, bool kReturns, class F>
struct ReplayedStep {
  template <class State, class T, class Context>
  auto operator()(State& state, const T& element, Context& context) const {
    [[maybe_unused]] Out result{};
    const bool is_done = (*rounds)->replay([&](const KeyEffect& effect) {
      if (effect.kind == KeyEffect::Kind::kState) {
        state = value_of<State>(Decoder(effect.bytes));
      } else if (effect.kind == KeyEffect::Kind::kForget) {
        context.forget();
      } else if constexpr (kReturns) {
        result = value_of<Out>(Decoder(effect.bytes));
      } else {
        context.emit(value_of<Out>(Decoder(effect.bytes)));
      }
    });
    if (!is_done) return detail::run_step(function, state, element, context);
    if constexpr (kReturns) return result;
  }

  KeyedRounds* const* rounds;
  F function;
};

// This must be the first base of a node. The node's functions are made before its KeyedRounds, so they refer to this
// pointer.
struct RoundsLink {
  KeyedRounds* rounds = nullptr;
};

// This is keyed_process() without timers on a distributed stream. Elements reach the local node only through the steps
// of KeyedRounds. Each step carries the time of its arrival, so that waiting for a worker does not make a key idle.
template <class T, class Out, bool kReturns, class Key, class State, class F>
class RemoteStepNode final : RoundsLink,
                             public KeyedStepNode<T, Out, kReturns, Key, State, ReplayedStep<Out, kReturns, F>,
                                                  RemoteStepNode<T, Out, kReturns, Key, State, F>>,
                             public RoundsOf<T, KeyOf<Key, T>> {
  using Local = typename RemoteStepNode::KeyedStepNode;
  using Task = KeyCallsTask<StepKeyCalls<T, Out, kReturns, Key, State, F>>;

 public:
  RemoteStepNode(const NodeContext& context, const Client& client, const Key& key, State start, const F& function,
                 const KeyedProcessOptions& options)
      : Local(context, key, std::move(start), {&rounds, function}, options),
        RemoteStepNode::RoundsOf({*this, *this, *this}, nullptr, client, Task::stage({{function, key}}, this->start_),
                                 options) {
    rounds = this;
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    this->store(keep<T>(std::forward<U>(value)), this->expiry_.now(), delivery);
  }
  void mark_now(Mark mark, Delivery& delivery) override { this->enter(mark, delivery); }
  NodeBase::Holdup holdup() const override { return this->holdup_of_rounds(); }

 private:
  void admit(Stamp stamp, Duration clock) override {
    this->add_call(this->take_entered(), {std::move(stamp), clock.count()}, this->key_);
  }
  KeyFacts encode_key(KeyNumber number, std::string& /*key*/, std::string& state) override {
    const auto* const slot = this->slots_.find(this->key_at(number));
    if (slot == nullptr) return {};
    penstock::encode(slot->state, state);
    return {.state = slot, .used = slot->used};
  }
  bool has_room(const RoundElement& element) override {
    const StateAccess::Change change(*this);
    // Keys that had expired when the element arrived are dropped first, and so make room for its key.
    this->drop_idle(Duration(element.until));
    return this->slots_.size() < this->max_keys_ || this->slots_.find(this->key_at(element.key)) != nullptr;
  }
  void run_element(std::size_t index, const RoundElement& element, Delivery& delivery) override {
    this->process(this->value_at(index), Duration(element.until), delivery);
  }

  // A key must not expire while an element that came in time waits for a worker.
  void expire() override {
    if (!this->is_busy()) Local::expire();
  }
  void on_idle() override {
    if (this->expiry_.is_on() && !this->is_over()) expire();
  }
};

// ---- in event time

// Takes the place of either of the user's functions in the local node with timers. It replays the effects of the call
// from a worker, and calls the function only if the client must make the call itself.
template <class Out, class F>
struct ReplayedTimed {
  template <class State, class... Rest>
    requires std::is_invocable_v<const F&, State&, Rest&...>
  void operator()(State& state, Rest&... rest) const {
    // The function for elements and the one for timers have different parameters, but the context is always the last.
    auto& context = std::get<sizeof...(Rest) - 1>(std::tie(rest...));
    const bool is_done = (*rounds)->replay([&](const KeyEffect& effect) {
      using Is = KeyEffect::Kind;
      if (effect.kind == Is::kState) state = value_of<State>(Decoder(effect.bytes));
      if (effect.kind == Is::kResult) context.emit(value_of<Out>(Decoder(effect.bytes)));
      if (effect.kind == Is::kTimer) context.wake_at(EventTime(std::chrono::nanoseconds(effect.time)));
      if (effect.kind == Is::kCancel) context.cancel_timers();
      if (effect.kind == Is::kForget) context.forget();
    });
    if (!is_done) detail::invoke(function, state, rest...);
  }

  KeyedRounds* const* rounds;
  F function;
};

// This is keyed_process() with timers on a distributed stream. Elements wait for the watermark as in the local node,
// and then become steps of KeyedRounds. The states and timers stay in the local node, and change only by these steps.
template <class T, class Out, class Key, class State, class E, class W>
class RemoteTimedNode final : RoundsLink,
                              public KeyedProcessNode<T, Out, Key, State, ReplayedTimed<Out, E>, ReplayedTimed<Out, W>,
                                                      RemoteTimedNode<T, Out, Key, State, E, W>>,
                              public RoundsOf<T, KeyOf<Key, T>> {
  using Local = typename RemoteTimedNode::KeyedProcessNode;
  using Slot = typename Local::Slot;
  using Task = KeyCallsTask<TimedKeyCalls<T, Out, Key, State, E, W>>;

 public:
  RemoteTimedNode(const NodeContext& context, const Client& client, const Key& key, State start, const E& on_element,
                  const W& on_timer, const KeyedProcessOptions& options)
      : Local(context, key, std::move(start), {&rounds, on_element}, {&rounds, on_timer}, options),
        RemoteTimedNode::RoundsOf({*this, *this, *this}, &this->timers_, client,
                                  Task::stage({{on_element, key, on_timer}}, this->start_), options) {
    rounds = this;
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    this->store(keep<T>(std::forward<U>(value)), {}, delivery);
  }
  void mark_now(Mark mark, Delivery& delivery) override { this->enter(mark, delivery); }
  void flush_in_cycle(Delivery& delivery) override { this->enter_flush(delivery); }
  NodeBase::Holdup holdup() const override { return this->holdup_of_rounds(); }

 private:
  // An element that is on time waits for the watermark, and release() adds its step. A late or invalid element gets its
  // step at once.
  void admit(Stamp stamp, Duration /*clock*/) override {
    typename Local::Item item{this->take_entered(), stamp.token, without_partition(stamp.partition)};
    try {
      // check_arrival() returns whether the element is late.
      if (!this->check_arrival(Delivery(stamp))) return this->waiting_.add(stamp.time, std::move(item));
    } catch (...) {
      return this->add_without_call(std::move(item.value),
                                    {.stamp = std::move(stamp), .error = std::current_exception()});
    }
    RoundElement late{{std::move(stamp.token), stamp.time, item.origin}, this->figures_.watermark()};
    if (!this->processes_late_) return this->add_without_call(std::move(item.value), std::move(late));
    this->add_call(std::move(item.value), std::move(late), this->key_);
  }
  bool advance(EventNanos watermark) override { return this->figures_.advance(*this, watermark); }
  bool release(EventNanos watermark) override {
    if (!this->waiting_.has_before(watermark)) return false;
    auto [time, item] = this->waiting_.take_first();
    this->add_call(std::move(item.value), {{std::move(item.token), time, item.origin}, time}, this->key_);
    return true;
  }

  KeyNumber key_of_timer(const TimerKeeper::Own& timers) override {
    return this->number_of(static_cast<const Slot&>(timers).row->key());
  }
  KeyFacts encode_key(KeyNumber number, std::string& key, std::string& state) override {
    const auto found = this->slots_.find(this->key_at(number));
    if (found == this->slots_.end()) return {};
    penstock::encode(found->first, key);
    penstock::encode(found->second->state, state);
    return {.state = &found->second, .timers = &*found->second};
  }
  bool has_room(const RoundElement& element) override {
    return this->slots_.size() < this->max_keys_ || this->slots_.contains(this->key_at(element.key));
  }
  void run_element(std::size_t index, const RoundElement& element, Delivery& delivery) override {
    const T& value = this->value_at(index);
    if (element.key != kNoKeyNumber) return this->process(value, delivery.event_time() < element.until, delivery);
    // An element without a key is late, and no function gets it.
    this->late_.template take<T>(std::move(this->value_at(index)), element.until, delivery);
  }
  void run_timer(EventNanos until, Delivery& delivery) override {
    if (const auto timer = this->timers_.take_until(until))
      this->wake(*static_cast<Slot&>(*timer->own).row, timer->time, until == kEndOfTime, delivery);
  }
};

}  // namespace penstock::detail
