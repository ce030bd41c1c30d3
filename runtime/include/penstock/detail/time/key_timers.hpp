// In keyed_process(), the user's function can call context.wake_at(time) to set a timer for its key. The timer fires
// when the watermark reaches that time. KeyTimers stores the timers of all keys of a node, hands them out in the order
// of their times, and saves them in snapshots.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/tables/sorted_runs.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock::detail {

// These two classes use the timers, and are defined elsewhere.
template <class T, class Out, class Key, class State, class OnElement, class OnTimer, class Derived = void>
class KeyedProcessNode;
template <class T, class Out, class Key, class State, class OnElement, class OnTimer>
class TimedKeyCalls;

// Throws Error unless keyed_process() with timers can follow this node.
void check_timed_keys(NodeBase& upstream, const KeyedProcessOptions& options);

// The interface through which a KeyContext sets and cancels timers. The node implements it with KeyTimers, and a worker
// has its own implementation. A key has at most one timer for each time.
class TimerKeeper {
 public:
  struct Own;
  // One timer. Its number orders the timers that have the same time.
  struct Timer {
    bool operator<(const Timer& other) const { return time != other.time ? time < other.time : number < other.number; }

    EventNanos time;
    std::uint64_t number;
    Own* own;  // It points to the timers of the same key.
  };
  // The timers of one key.
  struct Own {
    SortedRuns<Timer> timers;
  };

  // Sets a timer. Throws Error if the time is not after `now`, or if there are too many timers.
  void set(Own& own, EventNanos time, EventNanos now);
  // Cancels all timers of a key.
  virtual void cancel(Own& own) = 0;

 protected:
  ~TimerKeeper() = default;

 private:
  virtual void set_new(Own& own, EventNanos time) = 0;
};

// All timers of a node. Each is in two sorted sequences: that of its key, which cancels and saves it, and that of the
// node, which fires it. Timers with equal times fire in the order in which they were set.
class KeyTimers final : public TimerKeeper {
 public:
  KeyTimers(const NodeBase& node, std::size_t limit) : node_(node), limit_(limit) {}

  std::size_t size() const { return all_.size(); }
  std::size_t limit() const { return limit_; }
  const SortedRuns<Timer>& all() const { return all_; }
  void cancel(Own& own) override;
  // Removes the earliest timer and returns it. Returns nothing if there is none, or if it is after this time.
  std::optional<Timer> take_until(EventNanos time);
  // Saves or loads the timers of one key.
  void saves(SavedState& saved, Own& own);

 private:
  void set_new(Own& own, EventNanos time) override;
  void add(const Timer& timer);

  const NodeBase& node_;
  const std::size_t limit_;
  SortedRuns<Timer> all_;
  std::uint64_t last_number_ = 0;
};

}  // namespace penstock::detail
