// persist() compares the types and settings of nodes, but it cannot compare their functions. So a state records which
// build has written it, and the first run of another build warns that the saved results stay.
#pragma once

#include <string>
#include <vector>

#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Returns the text that identifies this build in a state. It is empty if no node saves results.
std::string build_to_record(const std::vector<NodePlan>& plans);

// Warns if nodes continue from results that another build has saved. `header` lists the nodes of this run, with the
// record of its build.
void warn_of_another_build(const std::string& subject, const std::vector<NodePlan>& plans, const StoredState& stored,
                           const FileHeader& header);

}  // namespace penstock::detail
