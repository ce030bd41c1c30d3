// Finds cycles in a graph.
#pragma once

#include <cstdint>

#include "penstock/detail/graph/graph.hpp"

namespace penstock::detail {

class NodeBase;

// Whether `to` is `from` or is reachable from it, along dead-letter edges as well.
bool leads_to(NodeBase& from, NodeBase& to) PENSTOCK_REQUIRES(shape_mutex());

// Whether elements that leave the node may come back to it.
bool is_in_cycle(NodeBase& node);

// Whether the dead-letter stream would return failures of this node to the node itself, where they would fail again.
bool fails_into_itself(NodeBase& node, NodeBase& errors);

}  // namespace penstock::detail
