// Converts deadlines from the monotonic clock of a peer to that of this process. The deadline of a task travels from
// the client through the scheduler to a worker, and the clocks of their machines are unrelated.
//
// Sending the remaining time would not do, because a message can wait for long in a buffer or in a stopped process. So
// each message says when it was sent, and the quickest recent one gives the difference of the clocks. For example, if a
// message was sent at 100 s and arrives at 730 s, the peer's deadline 105 s becomes 735 s. A converted deadline is late
// by the travel time of that message.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace penstock::proto_clock {

using TimePoint = std::chrono::steady_clock::time_point;

// Returns a time as messages carry it, in nanoseconds. TimePoint::max(), which means no deadline, becomes 0.
inline std::uint64_t number_of(TimePoint time) {
  return time == TimePoint::max() ? 0 : static_cast<std::uint64_t>(time.time_since_epoch().count());
}

// Keeps the smallest difference between the arrival and the departure of one peer's messages, over the last two
// periods. It reads no clock, and is not thread-safe.
class PeerClock {
 public:
  // Notes a message that the peer sent at `sent_ns` on its clock, and that has arrived `now`. 0 means an unknown time.
  void observe(std::uint64_t sent_ns, TimePoint now) {
    if (sent_ns == 0) return;
    const Duration sent = plausible(sent_ns);
    if (sent - period_began_ >= kPeriod) {
      previous_ = std::exchange(current_, Duration::max());
      period_began_ = sent;
    }
    current_ = std::min(current_, now.time_since_epoch() - sent);
  }

  // Converts a time of the peer. Returns TimePoint::max() for 0, and before the first message.
  TimePoint local(std::uint64_t time_ns) const {
    if (time_ns == 0 || current_ == Duration::max()) return TimePoint::max();
    return TimePoint(plausible(time_ns) + std::min(previous_, current_));
  }

 private:
  using Duration = std::chrono::nanoseconds;

  // Older messages are forgotten, because clocks drift.
  static constexpr std::chrono::seconds kPeriod{5};

  // Limits a time from the peer, so that an absurd one does not overflow a Duration.
  static Duration plausible(std::uint64_t ns) { return Duration(std::min(ns, std::uint64_t{1} << 62U)); }

  Duration period_began_{};  // on the peer's clock
  // The smallest differences in the previous and in the current period. Duration::max() means that there was no
  // message.
  Duration previous_ = Duration::max();
  Duration current_ = Duration::max();
};

}  // namespace penstock::proto_clock
