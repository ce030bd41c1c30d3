// The command `penstock peek` prints the last elements and the frequent keys of a node.
#pragma once

#include <string>

#include "scheduler/cli/dashboard.hpp"

namespace penstock::cli {

// Returns the output of the command. `stream` and `node` are names or ids. Throws std::runtime_error with a text for
// the user.
std::string peek(Dashboard& dashboard, const std::string& stream, const std::string& node, bool as_json);

}  // namespace penstock::cli
