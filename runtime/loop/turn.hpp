// Limits how long slow callbacks or elements keep the timers of a loop waiting, such as that of the snapshots.
#pragma once

#include <chrono>
#include <ctime>

namespace penstock::detail {

// Measures one *turn*: the time since its construction, in which a loop has not looked at its timers.
class LoopTurn {
 public:
  bool is_over() const { return now() - began_ > kLongest; }

  // Reads a coarse clock, which takes only a few nanoseconds.
  static std::chrono::nanoseconds now() {
    timespec time{};
    ::clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  }

 private:
  static constexpr std::chrono::milliseconds kLongest{10};

  std::chrono::nanoseconds began_ = now();
};

}  // namespace penstock::detail
