// How long emit() has waited at a scatter gate, and how old its oldest element is. Pure: the owner guards it with a lock.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

namespace penstock::client {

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

  // Takes the total numbers of elements. The age is as exact as the calls are frequent.
  Duration oldest(std::uint64_t entered, std::uint64_t finished, TimePoint now) {
    while (!counts_.empty() && counts_.front().entered <= finished) counts_.pop_front();
    if (counts_.empty() || counts_.back().entered < entered) counts_.push_back({now, entered});
    return now - counts_.front().at;
  }

 private:
  struct Count {
    TimePoint at;
    std::uint64_t entered;  // by then
  };

  std::deque<Count> counts_;  // of earlier calls, if elements that had entered by then are still in flight
  std::optional<TimePoint> since_;
  Duration blocked_{};  // before since_
};

}  // namespace penstock::client
