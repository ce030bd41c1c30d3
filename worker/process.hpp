// Runs a worker in this process. penstock::init() calls this in a program that a supervisor has started.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace penstock::worker {

// The exit codes of a worker process, for its supervisor. A task can exit with the same codes: see BlackBox::announce_exit().
inline constexpr int kExitLeft = 0;         // it was told to stop, and stopped
inline constexpr int kExitCut = 1;          // it was told to stop twice, and stopped at once
inline constexpr int kExitRetired = 217;    // it was retired, so it is not restarted
inline constexpr int kExitStuck = 218;      // a task did not stop, so it must be restarted
inline constexpr int kExitAbandoned = 219;  // it could not reach its scheduler for too long
inline constexpr int kExitDistrusted =
    220;                                // its access file is unusable, or it and the scheduler do not trust each other
inline constexpr int kExitRefused = 2;  // it cannot run tasks, and restarting it does not help

bool started_as_worker();

// Runs tasks until SIGTERM or SIGINT. Then it returns queued tasks to the scheduler, lets running tasks finish within
// the grace period, and exits. A second signal ends the process at once, except with a supervisor: it may forward a
// signal that the system has already sent to both. Exits when its supervisor dies. Otherwise it runs the program's
// destructors and atexit() functions: see process_end.hpp.
//
// If a launcher has started this process, it supervises such a worker instead.
[[noreturn]] void run_worker_process();

// Loads libraries with tasks. Errors name the library and say what to do.
absl::Status load_libraries(const std::vector<std::string>& paths);

}  // namespace penstock::worker
