// Keeps a busy event loop from starving its timers, such as the one that starts snapshots. A loop runs many callbacks
// in a row, and a coroutine source emits many elements in a row, because that is faster. Such a stretch of work is a
// *turn*. Both measure it with a LoopTurn, and let the timers run when it has lasted 10 ms.
#pragma once

#include <chrono>
#include <ctime>

namespace penstock::detail {

// Measures one turn, which begins with the construction of the object.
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
