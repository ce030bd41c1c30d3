// Measures the time during which this process has run, so that it blames no peer for its own pause.
//
// A process that is stopped, suspended or starved hears nothing, although its peers may be well. It cannot ask the system
// about that, because the monotonic clock keeps running in some of these pauses. But a thread that waits for a peer wakes up
// regularly, so a long gap between two looks at the clock is a pause.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

namespace penstock::proto_clock {

// Follows the monotonic clock, but leaves out the pauses of its owner. A small part of each pause still counts, so every
// timeout ends even if the owner pauses again and again. Never use it for a lease, because other processes count the
// whole time. It reads no clock, and is not thread-safe.
class AwakeClock {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;
  using Duration = std::chrono::nanoseconds;

  AwakeClock() = default;  // begins with the first advance()
  explicit AwakeClock(TimePoint real) : real_(real) {}

  // Moves to this time of the monotonic clock. A gap since the last call is a pause if it exceeds `longest_gap`, which
  // should be about twice the owner's longest sleep. Returns the time that it has left out, which is usually 0.
  Duration advance(TimePoint real, Duration longest_gap) {
    const Duration gap = real - real_.value_or(real);
    last_pause_ = gap > longest_gap ? gap - longest_gap / kPausesPerGap : Duration{0};
    paused_ += last_pause_;
    real_ = real;
    return last_pause_;
  }

  // Returns the time of this clock at the last advance().
  TimePoint now() const { return real_.value_or(TimePoint{}) - paused_; }
  // Converts the monotonic time of a recent event, such as a message that another thread has received. If the last
  // advance() has found a pause, an event in that gap counts as new.
  TimePoint awake_time_of(TimePoint real) const { return std::min(real - (paused_ - last_pause_), now()); }
  // Converts a deadline to the monotonic clock. A further pause postpones it.
  TimePoint real_time_of(TimePoint awake) const { return awake + paused_; }

 private:
  static constexpr int kPausesPerGap = 20;  // this many pauses count as one `longest_gap`

  std::optional<TimePoint> real_;
  Duration paused_{0};  // includes last_pause_
  Duration last_pause_{0};
};

}  // namespace penstock::proto_clock
