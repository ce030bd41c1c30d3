// The worker's side of keyed_process() on a distributed stream. A task brings the states of some keys and their next
// elements. The worker calls the user's functions for them, and records what each call does in the key's *effect log*:
// results, timers and errors. The node in the client later replays that log, as keyed_rounds.hpp explains.
//
// This file has the code that needs the program's types. The nodes in keyed_nodes.hpp instantiate it, and
// client/keyed/key_calls.cpp has the loop that runs a task.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/calls/key_step.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "penstock/detail/time/key_timers.hpp"
#include "penstock/future.hpp"

namespace penstock {
template <class K, class Out>
class KeyContext;
}

namespace penstock::detail {

template <class Out>
class DueResults;

// Writes the results and timers of a call into the effect log of its key, in the order in which it gets them.
class KeyRecorder : public TimerKeeper {
 public:
  virtual void add_result(absl::FunctionRef<void(std::string&)> encode) = 0;

 protected:
  ~KeyRecorder() = default;
};

// This interface hides the types from the loop that runs a task, so that the loop is compiled once. An object has the
// state of one key at a time, from load() to save().
class KeyCalls {
 public:
  struct Call {
    KeyRecorder& recorder;
    TimerKeeper::Own& timers;
    std::string_view element;  // The call of a timer has no element.
    EventNanos time;
    // The element's time is before the watermark.
    bool is_late;
    // The timer fires because the input has ended.
    bool has_ended;
  };

  // Replaces the input of the task with its output.
  void run(Value& value);

  // Decodes the next key and its state. If the state is empty, the next call begins with the start value.
  virtual void load(std::string_view key, std::string_view state) = 0;
  // Calls the user's function. Returns whether the function has forgotten the key.
  virtual bool call(const Call& call) = 0;
  // Appends the encoded state. It appends nothing if the key has no state.
  virtual void save(std::string& state) const = 0;

 protected:
  ~KeyCalls() = default;
};

// This ComposedFunction carries the functions of a node to the workers. The function for elements comes first, then the
// key function, and then the function for timers, if there is one.
template <class... F>
struct KeyFunctions {
  std::tuple<F...> made_of;
};

// Keeps the state for both forms of keyed_process(). A key has no state until a function asks for it. The constants of
// the task must outlive the object.
template <class State, class... F>
class CallsWithState : public KeyCalls {
 public:
  using Functions = KeyFunctions<F...>;
  using Constants = Bound<Functions, State>;

  explicit CallsWithState(const Constants& constants)
      : functions_(constants.function.get().made_of), start_(std::get<0>(constants.extra)) {}

  void load(std::string_view /*key*/, std::string_view state) override {
    state_.reset();
    if (!state.empty()) state_.emplace(value_of<State>(Decoder(state)));
  }
  void save(std::string& state) const override {
    if (state_) penstock::encode(*state_, state);
  }

 protected:
  ~CallsWithState() = default;
  State& state() { return state_ ? *state_ : state_.emplace(start_); }
  const std::tuple<F...>& functions() const { return functions_; }

 private:
  const std::tuple<F...>& functions_;
  const State& start_;
  std::optional<State> state_;
};

// Makes the calls of the keyed_process() without timers. With kReturns, the function returns its result instead of
// emitting results. The results are recorded only after the function has returned.
template <class T, class Out, bool kReturns, class Key, class State, class F>
class StepKeyCalls final : public CallsWithState<State, F, Key> {
 public:
  using CallsWithState<State, F, Key>::CallsWithState;
  using Element = T;

  bool call(const KeyCalls::Call& call) override {
    const auto& [function, key_of] = this->functions();
    const auto add = [&call](const Out& result) {
      call.recorder.add_result([&result](std::string& out) { penstock::encode(result, out); });
    };
    const T element = value_of<T>(Decoder(call.element));
    const KeyOf<Key, T>& key = detail::key_of(key_of, element);
    StepContext<KeyOf<Key, T>, std::conditional_t<kReturns, void, Out>> context(key);
    if constexpr (kReturns) {
      add(detail::run_step(function, this->state(), element, context));
    } else {
      detail::run_step(function, this->state(), element, context);
      for (auto&& result : context.emitted()) add(result);
    }
    return context.forgets();
  }
};

// Makes the calls of the keyed_process() with timers. It also keeps the key, because a timer has no element from which
// to compute it. It records timers at once, but results only after the function has returned.
template <class T, class Out, class Key, class State, class OnElement, class OnTimer>
class TimedKeyCalls final : public CallsWithState<State, OnElement, Key, OnTimer> {
  using Base = CallsWithState<State, OnElement, Key, OnTimer>;
  using K = KeyOf<Key, T>;

 public:
  using Base::Base;
  using Element = T;

  void load(std::string_view key, std::string_view state) override {
    Base::load(key, state);
    has_key_ = !key.empty();
    if (has_key_) key_ = value_of<K>(Decoder(key));
  }

  bool call(const KeyCalls::Call& call) override {
    const auto& [on_element, key_of, on_timer] = this->functions();
    DueResults<Out> due;
    KeyContext<K, Out> context(key_, call.recorder, call.timers, {{}, call.time}, call.has_ended, due);
    context.is_late_ = call.is_late;
    // A call without an element is that of a timer.
    if (call.element.empty()) {
      detail::invoke(on_timer, this->state(), context);
    } else {
      const T element = value_of<T>(Decoder(call.element));
      if (!has_key_) key_ = detail::key_of(key_of, element);
      has_key_ = true;
      detail::invoke(on_element, this->state(), element, context);
    }
    for (const auto& result : due.all())
      call.recorder.add_result([&result](std::string& out) { penstock::encode(result.value, out); });
    return context.forgets_;
  }

 private:
  K key_{};
  bool has_key_ = false;
};

// Registers the task of a keyed_process() node. Its input and output are plain bytes, which `Calls` reads and writes.
template <class Calls>
struct [[gnu::visibility("hidden")]] KeyCallsTask
    : TaskType<KeyCallsTask<Calls>, typename Calls::Functions, KeyedBatchInput, KeyedBatchOutput> {
  using Constants = typename Calls::Constants;

  template <class State>
  static StageSpec stage(const typename Calls::Functions& functions, const State& start) {
    // Naming `registered` makes the compiler instantiate it, which registers the task when the program starts.
    static_cast<void>(sizeof(Anchor<&KeyCallsTask::registered>));
    return {&KeyCallsTask::entry, Constants::constants(functions, start)};
  }

  static std::string signature() {
    return task_signature<typename Calls::Functions, typename Calls::Element>("effects");
  }
  static auto bind(std::string_view constants, std::string& error) { return Constants::from(constants, error); }
  static void decode(Decoder& input, Value& value) { input.take(input.left(), value.emplace<KeyedBatchInput>().bytes); }
  static void encode(const Value& value, std::string& output) { output += value.get<KeyedBatchOutput>().bytes; }
  static void call(const void* bound, Value& value) { Calls(*static_cast<const Constants*>(bound)).run(value); }
};

}  // namespace penstock::detail
