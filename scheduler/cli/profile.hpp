// The command `penstock profile` shows where the threads of a running stream spend their time. It asks the dashboard to
// sample the stacks in the program and its workers for some seconds, and waits for the result.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "scheduler/cli/dashboard.hpp"

namespace penstock::cli {

// Profiles a stream, and returns the JSON that scheduler/dashboard/profiles.hpp describes. It warns on standard error
// of each process that was not profiled completely. Throws std::runtime_error with a text for the user, also if no
// process could be profiled.
nlohmann::json record_profile(Dashboard& dashboard, const std::string& stream, unsigned seconds);

// Returns the input for a flame graph: a line such as "workers;score;lookup 412" for each stack, with its samples.
std::string folded_stacks(const nlohmann::json& profile);

}  // namespace penstock::cli
