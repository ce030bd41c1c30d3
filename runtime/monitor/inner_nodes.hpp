// Decides which node stands for each inner node in the dashboard. An inner node is one that the library has added to
// the program's nodes.
#pragma once

#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Sets `part_of` and `title` in the report of these nodes.
void assign_inner_nodes(const std::vector<NodeBase*>& nodes, GraphReport& report);

}  // namespace penstock::detail
