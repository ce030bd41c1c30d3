// The timers of keyed_process(), in event time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

template <class T, class Out, class Key, class State, class OnElement, class OnTimer>
class KeyedProcessNode;

// Timers with equal times fire in the order in which they were set.
class KeyTimers {
 public:
  struct Own;
  using ByTime = std::map<std::pair<EventNanos, std::uint64_t>, Own*>;  // and by the number of the timer
  // The timers of one key.
  struct Own {
    std::map<EventNanos, ByTime::iterator> timers;
  };
  struct Timer {
    EventNanos time;
    Own* own;
  };

  KeyTimers(const NodeBase& node, std::size_t limit) : node_(node), limit_(limit) {}

  // Throws Error if the time is not after `now`, or at the limit.
  void set(Own& own, EventNanos time, EventNanos now);
  void cancel(Own& own);
  // Removes the first timer, unless it is after this time.
  std::optional<Timer> take_until(EventNanos time);
  void saves(SavedState& saved, Own& own);

 private:
  const NodeBase& node_;
  const std::size_t limit_;
  ByTime all_;
  std::uint64_t last_number_ = 0;
};

}  // namespace penstock::detail
