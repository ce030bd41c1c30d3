// Makes the dashboard draw a graph as the program has written it. One call of the program may make several nodes: a
// keyed node on workers, for example, has a helper before it that computes the keys. Such a helper is an *inner node*.
// The dashboard draws it as a part of a neighbour, and this file decides of which one. Likewise, all sinks that write
// to one file of dead letters are drawn as one node.
#pragma once

#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Sets `part_of` of each inner node to the id of the node that is drawn for it. Sets `title`, which replaces a name in
// the drawing, where a part has the name that the user knows. `report.nodes[i]` must describe `nodes[i]`.
void assign_inner_nodes(const std::vector<NodeBase*>& nodes, GraphReport& report);

}  // namespace penstock::detail
