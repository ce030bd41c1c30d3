// The settings that a supervisor passes to its worker process, in environment variables.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace penstock::worker {

// With PENSTOCK_ROLE=worker, penstock::init() runs a worker instead of returning.
inline constexpr const char* kRoleVariable = "PENSTOCK_ROLE";
inline constexpr const char* kWorkerRole = "worker";
// With PENSTOCK_ROLE=supervisor, it runs a supervisor, whose worker is the same program. See launched.hpp.
inline constexpr const char* kSupervisorRole = "supervisor";

struct Environment {
  std::string scheduler = "127.0.0.1:8786";  // PENSTOCK_SCHEDULER
  std::string name;                          // PENSTOCK_WORKER_NAME; empty: a unique name
  unsigned threads = 0;                      // PENSTOCK_WORKER_THREADS; 0: one for each CPU
  std::uint64_t memory_limit = 0;            // PENSTOCK_WORKER_MEMORY_LIMIT, in bytes; 0: unlimited
  std::string resources;                     // PENSTOCK_WORKER_RESOURCES
  std::string resource_group;                // PENSTOCK_WORKER_RESOURCE_GROUP
  // PENSTOCK_WORKER_MAX_VALUE_BYTES, for all stored results; empty: half of the memory
  std::optional<std::uint64_t> max_value_bytes{};
  std::vector<std::string> load;                   // PENSTOCK_LOAD: paths, separated by colons
  std::chrono::milliseconds grace{1500};           // PENSTOCK_GRACE_MS: the time for running tasks to finish
  std::chrono::milliseconds reconnect_timeout{0};  // PENSTOCK_RECONNECT_TIMEOUT_MS; 0: unlimited
  std::chrono::milliseconds leave_when_idle{0};    // PENSTOCK_LEAVE_WHEN_IDLE_MS; 0: never
  std::string launcher{};                          // PENSTOCK_LAUNCHER; empty: none
  int black_box_fd = -1;                           // PENSTOCK_BLACK_BOX_FD
  pid_t supervisor = 0;                            // PENSTOCK_SUPERVISOR_PID
  // From a launcher to its supervisors: how many workers it runs at most, and its name_of_cpus().
  unsigned launcher_workers = 1;  // PENSTOCK_LAUNCHER_WORKERS
  std::string launcher_cpus{};    // PENSTOCK_LAUNCHER_CPUS
};

using Variables = std::vector<std::pair<std::string, std::string>>;

// Returns all variables, including PENSTOCK_ROLE.
Variables to_variables(const Environment& environment);

using Lookup = std::function<std::optional<std::string>(const char* name)>;

// Missing variables keep their defaults. Errors contain the name of the variable.
absl::StatusOr<Environment> read_environment(const Lookup& lookup);
// Reads the variables of this process and removes them, so that programs which tasks start do not become workers.
absl::StatusOr<Environment> take_environment();

}  // namespace penstock::worker
