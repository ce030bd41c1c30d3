// Derives from the meters of nodes where their rows have gone, so that elements need no further counters.
#pragma once

#include <unordered_set>
#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Whether the node begins a stream of dead letters or late elements.
bool sets_aside(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
// Returns the nodes that get only such elements.
std::unordered_set<const NodeBase*> nodes_aside(const std::vector<NodeBase*>& all) PENSTOCK_REQUIRES(shape_mutex());

// The counts of this run, as a snapshot saves them. They are linear in the figures, so those of several runs can be added.
RowCounts rows_of_run(NodeBase& node, const NodeReport& report, bool is_aside) PENSTOCK_REQUIRES(shape_mutex());

// Completes the counts in the report of these nodes.
void count_rows(const std::vector<NodeBase*>& nodes, GraphReport& report) PENSTOCK_REQUIRES(shape_mutex());

// Whether the node is a source that has emitted elements. Nothing records the calls of emit().
bool has_read_rows(const NodeBase& node);
// Whether the node is a source, and the error is about its whole input instead of one row.
bool is_error_of_input(const NodeBase& node, const std::exception_ptr& error);

}  // namespace penstock::detail
