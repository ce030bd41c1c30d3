// The state of a node that emits its state.
#pragma once

#include <iterator>
#include <list>
#include <optional>
#include <utility>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/passing.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// Holds the state of accumulate() and emits it.
//
// In a cycle, a new element can arrive while nodes downstream still read the emitted state. The next state is then a
// copy, so that the emitted one does not change.
template <class State, Passing = kPassing<State>>
class RunningState {
 public:
  explicit RunningState(std::optional<State> start) {
    if (start) states_.push_back(std::move(*start));
  }
  bool empty() const { return states_.empty(); }
  void set(State&& state) { states_.push_back(std::move(state)); }

  // Returns the state for modification.
  State& get() {
    if constexpr (kCopyable<State>) {
      if (emitting_ > 0) states_.push_back(std::as_const(states_.back()));
    }
    return states_.back();
  }

  void push_down(Outlet<State>& outlet, Delivery& delivery) {
    ++emitting_;
    outlet.push_down(std::as_const(states_.back()), delivery);
    if (--emitting_ == 0) states_.erase(states_.begin(), std::prev(states_.end()));
  }

  void saves(SavedState& saved) {
    const auto state = saved.type<State>();
    if (!saved.flag(!empty())) return;
    if (!saved.is_loading()) return state.write(states_.back());
    states_.clear();
    set(state.read());
  }

 private:
  std::list<State> states_;  // the last one is the current state; empty before the first element
  int emitting_ = 0;
};

// Small states are emitted by value.
template <class State>
class RunningState<State, Passing::kRegister> {
 public:
  explicit RunningState(std::optional<State> start) : state_(std::move(start)) {}
  bool empty() const { return !state_; }
  void set(State&& state) { state_.emplace(std::move(state)); }
  State& get() { return *state_; }
  void push_down(Outlet<State>& outlet, Delivery& delivery) { outlet.push_down(std::as_const(*state_), delivery); }

  void saves(SavedState& saved) { saved.type<State>().maybe(state_); }

 private:
  std::optional<State> state_;
};

}  // namespace penstock::detail
