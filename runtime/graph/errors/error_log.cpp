#include "runtime/graph/errors/error_log.hpp"

#include <utility>

namespace penstock::detail {

std::optional<std::string> ErrorLog::admit(Clock::time_point now) {
  if (period_.allows(now)) lines_ = 0;
  if (lines_ == kMostLines) {
    ++unlogged_;
    return std::nullopt;
  }
  if (++lines_ == kMostLines) {
    const auto left = std::chrono::ceil<std::chrono::seconds>(period_.next() - now);
    return " (further errors in the next " + std::to_string(left.count()) + " s are only counted)";
  }
  if (unlogged_ == 0) return "";
  return " (errors before it that were not logged: " + std::to_string(std::exchange(unlogged_, 0)) + ")";
}

}  // namespace penstock::detail
