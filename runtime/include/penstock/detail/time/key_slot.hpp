// keyed_process() keeps a state for each key, and the user's function can set timers in event time for that key. A
// KeySlot holds both for one key, and KeySlots is the node's table of them.
#pragma once

#include "penstock/detail/state/keyed_state.hpp"
#include "penstock/detail/time/key_timers.hpp"

namespace penstock::detail {

// The value that the node keeps for a key. It derives from the key's timers, so that a timer that fires finds the state
// without a search. The node must cancel these timers before it erases the slot.
template <class K, class State>
struct KeySlot : KeyTimers::Own {
  explicit KeySlot(const State& start) : state(start) {}

  State state;
  KeyedRow<K, KeySlot>* row = nullptr;  // It leads from a timer to the key.
};

template <class K, class State>
using KeySlots = KeyedState<K, KeySlot<K, State>>;

}  // namespace penstock::detail
