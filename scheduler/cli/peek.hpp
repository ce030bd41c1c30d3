// The command `penstock peek STREAM NODE` lets a user see the data in a running program. It asks the dashboard for the
// last elements and the most frequent keys of a node, and prints them. The program must have set show_elements.
#pragma once

#include <string>

#include "scheduler/cli/dashboard.hpp"

namespace penstock::cli {

// Returns the output of the command. `stream` and `node` are names or ids. Throws std::runtime_error with a text for
// the user.
std::string peek(Dashboard& dashboard, const std::string& stream, const std::string& node, bool as_json);

}  // namespace penstock::cli
