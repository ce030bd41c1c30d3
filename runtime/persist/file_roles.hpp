// Lets persist() recognise one file under several paths, such as out.csv and ./out.csv. A file must have only one role:
// input, output or state file. For example, a restart cuts each output back, which would destroy an input. And a file
// whose path is spelt differently than in the last run must still get its saved state.
#pragma once

#include <string>

#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/persist/state_file.hpp"

namespace penstock::detail {

// Throws Error if the state file is also an input or output, or if an input is also an output. Otherwise it sets
// StateContext::state_file. It changes no file. `subject` begins the error message, and `state_file` is empty for a
// state in PostgreSQL.
void check_file_roles(const std::string& subject, const std::string& state_file, SnapshotPlan& graph_plan);

// Renames each node of a dead-letter file to the name under which the state has the same file. Such a node has no name
// but its path, so another spelling of that path would lose its state.
void match_spellings(SnapshotPlan& graph_plan, const StoredState& stored);

}  // namespace penstock::detail
