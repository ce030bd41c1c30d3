// The command `penstock profile` records where the threads of a stream spend their time.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "scheduler/cli/dashboard.hpp"

namespace penstock::cli {

// Profiles a stream, and returns the answer that profiles.hpp describes. Warns on standard error of missing parts.
// Throws std::runtime_error with a text for the user, also if no process could be profiled.
nlohmann::json record_profile(Dashboard& dashboard, const std::string& stream, unsigned seconds);

// Returns a line such as "workers;score;lookup 412" for each stack.
std::string folded_stacks(const nlohmann::json& profile);

}  // namespace penstock::cli
