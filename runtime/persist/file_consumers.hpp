// Answers two questions of persist() about a source, by looking at the nodes after it.
//
// May the source move or remove its files after a snapshot, as filenames() can? It may not if a node such as a batch
// could still store a path then, because that file would be gone before anybody has read it.
//
// May the source repeat its elements? It may if they only fill tables of look_up(), where a repeated row replaces
// itself.
#pragma once

#include <vector>

#include "runtime/persist/snapshot_plan.hpp"

namespace penstock::detail {

// Sets StateSpec::refusal for a source that would remove unread files, and sets StateContext::may_read_again. The
// saves() of each node must already have described its state in the plans.
void examine_file_consumers(std::vector<NodePlan>& plans);

}  // namespace penstock::detail
