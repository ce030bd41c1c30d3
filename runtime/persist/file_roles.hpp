// Finds out which paths of a program lead to the same file.
#pragma once

#include <string>

#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/persist/state_file.hpp"

namespace penstock::detail {

// Throws Error if the state file is also an input or output, or if an input is also an output. Otherwise it sets
// StateContext::state_file. It changes no file.
void check_file_roles(const std::string& subject, const std::string& state_file, SnapshotPlan& graph_plan);

// A dead-letter file has no name but its path. This gives it the name that the state file has for the same file.
void match_spellings(SnapshotPlan& graph_plan, const StoredState& stored);

}  // namespace penstock::detail
