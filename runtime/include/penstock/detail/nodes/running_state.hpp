// The state of a node that emits its state.
#pragma once

#include <forward_list>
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
  explicit RunningState(std::optional<State> start) : first_(std::move(start)) {}
  bool empty() const { return !first_ && copies_.empty(); }
  // Requires empty().
  void set(State&& state) { first_.emplace(std::move(state)); }

  // Another thread may call it during push_down().
  const State& peek() const { return copies_.empty() ? *first_ : copies_.front(); }
  // Returns the state for modification.
  State& get() {
    if constexpr (kCopyable<State>) {
      if (emitting_ > 0) copies_.push_front(std::as_const(current()));
    }
    return current();
  }

  void push_down(Outlet<State>& outlet, Delivery& delivery) {
    ++emitting_;
    outlet.push_down(std::as_const(current()), delivery);
    if (--emitting_ > 0 || copies_.empty()) return;
    first_.reset();
    copies_.erase_after(copies_.begin(), copies_.end());
  }

  void saves(SavedState& saved) {
    const auto state = saved.type<State>();
    if (!saved.flag(!empty())) return;
    if (!saved.is_loading()) return state.write(current());
    copies_.clear();
    first_.emplace(state.read());
  }

 private:
  State& current() { return copies_.empty() ? *first_ : copies_.front(); }

  std::optional<State> first_;
  std::forward_list<State> copies_;  // the newest one first; usually empty
  int emitting_ = 0;
};

// Small states are emitted by value.
template <class State>
class RunningState<State, Passing::kRegister> {
 public:
  explicit RunningState(std::optional<State> start) : state_(std::move(start)) {}
  bool empty() const { return !state_; }
  void set(State&& state) { state_.emplace(std::move(state)); }
  const State& peek() const { return *state_; }
  State& get() { return *state_; }
  void push_down(Outlet<State>& outlet, Delivery& delivery) { outlet.push_down(std::as_const(*state_), delivery); }

  void saves(SavedState& saved) { saved.type<State>().maybe(state_); }

 private:
  std::optional<State> state_;
};

}  // namespace penstock::detail
