// Decides which unhandled errors of a graph are logged, so that a flood of them does not fill the log.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace penstock::detail {

// Admits at most kMostLines errors in each period, and counts the others. It is not thread-safe.
class ErrorLog {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr unsigned kMostLines = 10;  // the errors that are logged in each period
  static constexpr std::chrono::seconds kPeriod{10};

  // Counts an error. If it should be logged, returns the text that follows its message. `now` must never decrease.
  std::optional<std::string> admit(Clock::time_point now);

  // The number of errors since the last one that was logged.
  std::uint64_t unlogged() const { return unlogged_; }

 private:
  Clock::time_point period_ends_{};
  unsigned lines_ = 0;
  std::uint64_t unlogged_ = 0;
};

}  // namespace penstock::detail
