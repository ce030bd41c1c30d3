// Derives from the meters of nodes where their rows have gone, so that elements need no further counters.
#pragma once

#include <unordered_set>
#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Returns the counts of this run, as a snapshot saves them. They are linear in the figures, so those of several runs
// can be added. `is_aside` says that the node handles dead letters or late elements.
RowCounts rows_of_run(NodeBase& node, const NodeReport& report, bool is_aside) PENSTOCK_REQUIRES(shape_mutex());

// Completes the counts in the report of these nodes.
void count_rows(const std::vector<NodeBase*>& nodes, GraphReport& report) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
