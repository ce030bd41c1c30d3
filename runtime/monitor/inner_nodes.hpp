// Decides which node shows each node that the program has not asked for.
#pragma once

#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Sets `part_of` and `title` in the report of these nodes.
void assign_inner_nodes(const std::vector<NodeBase*>& nodes, GraphReport& report);

}  // namespace penstock::detail
