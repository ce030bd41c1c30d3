// The state and the timers of one key of keyed_process() in event time.
#pragma once

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/time/key_timers.hpp"

namespace penstock::detail {

template <class K, class State>
struct KeySlot : KeyTimers::Own {
  explicit KeySlot(const State& start) : state(start) {}

  State state;
  const K* key = nullptr;
  typename SavedTable<KeySlot>::Row* row = nullptr;  // for its timers
};

template <class K, class State>
using KeySlots = KeyMap<K, typename SavedTable<KeySlot<K, State>>::Row>;

}  // namespace penstock::detail
