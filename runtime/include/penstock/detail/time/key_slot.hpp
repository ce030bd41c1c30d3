// The state and the timers of one key of keyed_process() in event time.
#pragma once

#include "penstock/detail/state/keyed_state.hpp"
#include "penstock/detail/time/key_timers.hpp"

namespace penstock::detail {

template <class K, class State>
struct KeySlot : KeyTimers::Own {
  explicit KeySlot(const State& start) : state(start) {}

  State state;
  KeyedRow<K, KeySlot>* row = nullptr;  // leads from a timer to the key
};

template <class K, class State>
using KeySlots = KeyedState<K, KeySlot<K, State>>;

}  // namespace penstock::detail
