// Measures for reports how long emit() has waited at the in-flight limit of a scatter(), and how old the oldest element
// in flight is.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace penstock::client {

// The times of one scatter gate. It reads no clock, and the owner guards it with a lock.
class GateTimes {
 public:
  using Duration = std::chrono::nanoseconds;
  using TimePoint = std::chrono::steady_clock::time_point;

  // Call it when the first emit() begins to wait, and when the last one stops.
  void set_blocked(bool is_blocked, TimePoint now) {
    blocked_ = blocked(now);
    since_ = is_blocked ? std::optional(now) : std::nullopt;
  }
  Duration blocked(TimePoint now) const { return since_ && now > *since_ ? blocked_ + (now - *since_) : blocked_; }

  // Returns the age of the oldest element, from the total numbers of elements. The age is as exact as the calls are
  // frequent.
  Duration oldest(std::uint64_t entered, std::uint64_t finished, TimePoint now) {
    while (!counts_.empty() && counts_.front().entered <= finished) counts_.pop_front();
    if (counts_.empty() || counts_.back().entered < entered) counts_.push_back({now, entered});
    return now - counts_.front().at;
  }

 private:
  struct Count {
    TimePoint at;
    std::uint64_t entered;  // the elements that had entered at that time
  };

  std::deque<Count> counts_;  // of earlier calls, if elements that had entered by then are still in flight
  std::optional<TimePoint> since_;
  Duration blocked_{};  // the total before since_
};

}  // namespace penstock::client
