// Log messages about tasks that wait because no worker can run them.
#pragma once

#include <chrono>
#include <span>
#include <string>
#include <utility>

#include "penstock/detail/tasks/stage.hpp"
#include "penstock/detail/warning_limit.hpp"

namespace penstock::client {

// Returns the command that starts a worker with the code of these stages and these resources (as in TaskOptions).
// Without stages, the worker runs this program.
std::string worker_command(const std::string& scheduler, std::span<const detail::Stage> stages = {},
                           const std::string& resources = {});

// Decides what to log, so that a worker that connects and disconnects repeatedly does not fill the log. Not
// thread-safe.
class WaitLog {
 public:
  using Clock = std::chrono::steady_clock;

  // The same reason is logged at most once in this time.
  static constexpr std::chrono::minutes kQuiet{1};

  // Tasks wait for this reason. Returns whether to log it.
  bool waits(const std::string& reason, Clock::time_point now) {
    if (std::exchange(reason_, reason) != reason) limit_.reset();
    if (!limit_.allows(now)) return false;
    return told_ = true;
  }
  // No task waits for this any more. Returns whether to log it.
  bool over() { return std::exchange(told_, false); }

 private:
  std::string reason_;  // the last one that was logged
  detail::WarningLimit limit_{kQuiet};
  bool told_ = false;  // the last message said that tasks wait
};

}  // namespace penstock::client
