// Warnings about messages and connections from outside, limited so that a flood of them does not fill the log.
#pragma once

#include <spdlog/logger.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "proto/format.hpp"

namespace penstock::proto_service {

// Logs at most one line each second, and counts the others in the next line. Thread-safe.
class Warnings {
 public:
  using Clock = std::chrono::steady_clock;

  // `who` is the beginning of each line. `log` must outlive this object.
  Warnings(spdlog::logger& log, std::string who) : log_(log), who_(std::move(who)) {}

  // `now` must never decrease.
  void warn(std::string_view what, Clock::time_point now) {
    const detail::MutexLock lock(mutex_);
    if (!limit_.allows(now)) {
      ++unlogged_;
      return;
    }
    if (unlogged_ == 0) {
      log_.warn("{}: {}", who_, what);
    } else {
      log_.warn("{}: {} ({} more warnings since the previous one)", who_, what, unlogged_);
    }
    unlogged_ = 0;
  }

 private:
  spdlog::logger& log_;
  const std::string who_;
  detail::Mutex mutex_;
  detail::WarningLimit limit_{std::chrono::seconds(1)};
  std::uint64_t unlogged_ PENSTOCK_GUARDED_BY(mutex_) = 0;
};

}  // namespace penstock::proto_service
