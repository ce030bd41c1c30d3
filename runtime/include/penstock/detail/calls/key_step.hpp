// Calls the user's function of keyed_process() for one element, in the form without event time. Such a call is a
// *step*. The function gets the state of the element's key, the element, and optionally a context through which it
// emits values or forgets the key.
//
// The code knows no node, table or clock, so the local node (keyed_process.hpp) and the task on a worker
// (key_calls.hpp) share it.
#pragma once

#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/invoke.hpp"
#include "penstock/detail/qt_check.hpp"

namespace penstock::detail {

// The context that the function gets. It collects what one call emits, and whether the call forgets its key. Out is
// void if the function returns its output.
template <class K, class Out>
class StepContext {
  using Emitted = std::conditional_t<std::is_void_v<Out>, char, Out>;

 public:
  explicit StepContext(const K& key) : key_(key) {}
  // The context cannot be copied, because a function that took a copy would lose its calls.
  StepContext(const StepContext&) = delete;
  StepContext& operator=(const StepContext&) = delete;

  const K& key() const { return key_; }
  void forget() { forgets_ = true; }
  template <class U = Emitted>
  void emit(U&& value) {
    static_assert(!std::is_void_v<Out>, "context.emit() needs the type of the output: write keyed_process<Out>(...)");
    if constexpr (!std::is_void_v<Out>) emitted_.push_back(std::forward<U>(value));
  }
  // This exists only to give a clear compiler error, because timers need event time.
  template <class Time>
  void wake_at(const Time& /*time*/) {
    static_assert(std::is_void_v<Time>,
                  "timers need event time: write keyed_process<Out>(key, start, on_element, on_timer)");
  }

  // The caller of run_step() reads these two after the call.
  bool forgets() const { return forgets_; }
  std::vector<Emitted>& emitted() { return emitted_; }

 private:
  const K& key_;
  bool forgets_ = false;
  std::vector<Emitted> emitted_;
};

// Whether F can be called as such a function, with or without the context.
template <class F, class State, class T, class Context>
concept StepFunction =
    std::is_invocable_v<const F&, State&, const T&, Context&> || std::is_invocable_v<const F&, State&, const T&>;

// Calls the function, with the context if it takes one. A result that refers to the state is returned as a copy.
template <class F, class State, class T, class Context>
auto run_step(const F& function, State& state, const T& element, Context& context) {
  if constexpr (std::is_invocable_v<const F&, State&, const T&, Context&>) {
    return detail::invoke(function, state, element, context);
  } else {
    return detail::invoke(function, state, element);
  }
}

// Detects a function that would change only its own copy of the state, which keyed_process() refuses. Such a function
// accepts a temporary state, whereas `State&` does not. The braces exclude parameters with auto, which cannot be
// deduced from them.
template <class F, class State, class T, class Context>
concept CopiesState = requires(const F& function, const T& element, Context& context) {
  function({std::declval<State>()}, element, context);
} || requires(const F& function, const T& element) { function({std::declval<State>()}, element); };

}  // namespace penstock::detail
