// Keeps a warning that could repeat without end from filling the log.
#pragma once

#include <atomic>
#include <chrono>

namespace penstock::detail {

// Allows one warning in each interval. The caller supplies the time, so cores and loops with virtual time can use it
// too. It is thread-safe.
class WarningLimit {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // It allows no warning before the time `first`.
  constexpr explicit WarningLimit(Time::duration interval, Time first = Time::min())
      : interval_(interval), next_(first) {}
  WarningLimit(const WarningLimit& other) noexcept : interval_(other.interval_), next_(other.next()) {}
  WarningLimit& operator=(const WarningLimit& other) noexcept {
    interval_ = other.interval_;
    next_ = other.next();
    return *this;
  }

  // Returns whether a warning may be logged now, and then begins the next interval.
  bool allows(Time now) {
    Time due = next();
    return now >= due && next_.compare_exchange_strong(due, now + interval_);
  }
  // Returns the time from which allows() will return true.
  Time next() const { return next_; }
  void delay_until(Time time) { next_ = time; }
  // Allows the next warning at once. Returns false if there was none since the last reset.
  bool reset() { return next_.exchange(Time::min()) != Time::min(); }

 private:
  Time::duration interval_;
  std::atomic<Time> next_;
};

}  // namespace penstock::detail
