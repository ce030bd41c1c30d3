// A graph logs the errors that no policy or handler takes. If each element fails, these lines would flood the log. So
// the graph asks an ErrorLog before each line, which limits their rate.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "penstock/detail/warning_limit.hpp"

namespace penstock::detail {

// Admits at most kMostLines errors in each period, and counts the others. It is not thread-safe.
class ErrorLog {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr unsigned kMostLines = 10;  // the errors that are logged in each period
  static constexpr std::chrono::seconds kPeriod{10};

  // Counts an error. Returns nothing if it should not be logged. Otherwise it returns a remark to append to the
  // message, which tells of suppressed errors or is empty. `now` must never decrease.
  std::optional<std::string> admit(Clock::time_point now);

  // The number of errors since the last one that was logged.
  std::uint64_t unlogged() const { return unlogged_; }

 private:
  WarningLimit period_{kPeriod};
  unsigned lines_ = 0;
  std::uint64_t unlogged_ = 0;
};

}  // namespace penstock::detail
