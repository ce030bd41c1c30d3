// Finds out how the nodes after a source of files use its elements.
#pragma once

#include <vector>

#include "runtime/persist/snapshot_plan.hpp"

namespace penstock::detail {

// Sets StateContext::may_read_again, and refuses a source that would remove unread files. The nodes must have been
// described.
void examine_file_consumers(std::vector<NodePlan>& plans);

}  // namespace penstock::detail
