// Lets the dashboard say where the rows of a job have gone, for example: 100 read, 10 filtered, 1 failed, 89 written.
// Counting each of these fates for each element would cost time. So this file derives them from the kind of a node and
// from its *meter*, which counts the elements that the node has taken, emitted and failed. For example, the rows that a
// filter has taken, but has neither emitted nor failed, are filtered.
#pragma once

#include <unordered_set>
#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Returns the node's counts for this run of the program, as a snapshot saves them. They are only sums and differences
// of the figures in `report`, so the counts of several runs can be added. `is_aside` says that the node handles dead
// letters or late elements.
RowCounts rows_of_run(NodeBase& node, const NodeReport& report, bool is_aside) PENSTOCK_REQUIRES(shape_mutex());

// Sets the counts of each node in the report: those of this run and of earlier runs, corrected for the rows that still
// wait in the node. `report.nodes[i]` must describe `nodes[i]`.
void count_rows(const std::vector<NodeBase*>& nodes, GraphReport& report) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
