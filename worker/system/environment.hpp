// The settings that a supervisor passes to its worker process, in environment variables.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "worker/system/settings.hpp"

namespace penstock::worker {

// With PENSTOCK_ROLE=worker, penstock::init() runs a worker instead of returning.
inline constexpr const char* kRoleVariable = "PENSTOCK_ROLE";
inline constexpr const char* kWorkerRole = "worker";
// With PENSTOCK_ROLE=supervisor, it runs a supervisor, whose worker is the same program. See launched.hpp.
inline constexpr const char* kSupervisorRole = "supervisor";

// environment.cpp has the names of the variables.
struct Environment {
  WorkerSettings settings{.grace = std::chrono::milliseconds(1500)};
  int black_box_fd = -1;
  pid_t supervisor = 0;
  // From a launcher to its supervisors: how many workers it runs at most, and its name_of_cpus().
  unsigned launcher_workers = 1;
  std::string launcher_cpus{};
  int orders_fd = -1;  // of an OrderSender, if the supervisor starts own processes for clients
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
