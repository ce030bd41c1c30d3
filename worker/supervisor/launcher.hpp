// Keeps a number of workers running through an engine, such as Slurm: `penstock-worker --through`. It runs one command
// for each worker (launched.hpp), forwards their output, and talks to the scheduler. core/fleet.hpp makes the decisions.
#pragma once

#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <string>

#include "worker/supervisor/supervisor.hpp"

namespace penstock::worker {

struct LauncherOptions {
  // For each worker. The name gets a number. If the two numbers below differ,
  // leave_when_idle applies only to the workers beyond the minimum.
  SupervisorOptions worker;
  std::string through;  // the beginning of a shell command; empty: the workers run on this machine
  unsigned min_workers = 1;
  unsigned max_workers = 1;
  std::chrono::milliseconds reconnect_timeout{0};  // of the launcher itself; 0: unlimited
};

// Thread-safe.
class Launcher {
 public:
  // Starts a thread that does all the work.
  explicit Launcher(LauncherOptions options);
  // Calls stop().
  ~Launcher();
  Launcher(const Launcher&) = delete;
  Launcher& operator=(const Launcher&) = delete;

  // Stops the workers and waits for the end of their commands.
  void stop();
  // Retires the workers. Their running tasks get the grace period, unless `at_once`. Does not block.
  void request_stop(bool at_once = false);
  // Returns nothing if the launcher has not ended within the timeout.
  std::optional<SupervisorEnd> wait_for(std::chrono::milliseconds timeout) const;
  // Returns whether the scheduler has had the minimum of workers at any time.
  bool was_connected() const { return was_connected_; }

 private:
  class Thread;

  const Surroundings surroundings_;
  std::atomic<bool> stop_requested_{false};
  std::atomic<bool> at_once_{false};
  std::atomic<bool> was_connected_{false};
  const std::shared_future<SupervisorEnd> end_;
};

}  // namespace penstock::worker
