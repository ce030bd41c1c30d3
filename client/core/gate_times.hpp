// Measures two figures for the report of a scatter(): how long emit() has waited at the in-flight limit, and how old
// the oldest element in flight is. They show a user whether the workers hold the stream up. ScatterGate
// (client/streams/scatter_gate.cpp) owns the object.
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
  // Returns the total time for which any emit() has waited.
  Duration blocked(TimePoint now) const { return since_ && now > *since_ ? blocked_ + (now - *since_) : blocked_; }

  // Estimates the age of the oldest element in flight, without a time for each element. `entered` and `finished` are
  // totals since the start. Each call notes `entered` with its time, and the age is that of the oldest note whose
  // elements have not all finished. So the age is as exact as the calls are frequent.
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
