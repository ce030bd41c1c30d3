// Implements the option expire_after of keyed_process(), which forgets a key that has had no element for that long. The
// age of a key is measured in the time for which the job has run, summed over its restarts.
//
// The time between two runs does not count. Otherwise an outage would remove the states of keys whose elements wait in
// a backlog.
#pragma once

#include <cstddef>
#include <optional>

#include "penstock/detail/graph/node.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock::detail {

// The state of a key, and the value of KeyExpiry::now() at its last element.
template <class State>
struct UsedState {
  State state;
  Duration used;
};

// A clock that counts the running time of all runs of a job, with one timer for the oldest key. The node keeps its keys
// in the order of their use, and drops those that are due. Use it on the node's thread. drain() does not wait for its
// timer.
class KeyExpiry {
 public:
  // Throws Error for invalid options. The timer calls `expire`.
  KeyExpiry(Method expire, const KeyedProcessOptions& options);

  // Whether expire_after is set.
  bool is_on() const { return after_.has_value(); }
  Duration now() const { return is_on() ? earlier_ + (expire_.node->loop()->now() - since_) : earlier_; }
  // Whether a key whose last element came at the time `used` has expired.
  bool is_due(Duration used, Duration now) const { return after_ && now - used >= *after_; }
  // Sets the timer for the oldest key, whose last element came at the time `used`. It does nothing if the timer is set.
  void watch(Duration used);
  void stop();
  void saves(SavedState& saved);

 private:
  const Method expire_;
  std::optional<Duration> after_;
  Duration earlier_{};  // This is the time of all runs before since_.
  TimePoint since_;
  std::optional<Loop::Timer> timer_;
};

// These throw the errors of a keyed_process() that has too many keys, or that has emitted into itself.
[[noreturn]] void refuse_key(const NodeBase& node, std::size_t limit);
[[noreturn]] void refuse_nested_step(const NodeBase& node);

}  // namespace penstock::detail
