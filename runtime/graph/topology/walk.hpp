// Searches a graph along its edges, including those to dead-letter streams. Only the layer `graph` uses this header.
// The other layers ask their questions through topology.hpp.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/topology/edges.hpp"

namespace penstock::detail {

// kUp leads toward the sources, and kDown toward the sinks.
enum class Direction : std::uint8_t { kUp, kDown, kBoth };

using EdgeChoice = absl::FunctionRef<bool(const GraphEdge&)>;
inline bool carries_elements(const GraphEdge& edge) { return !edge.has_dead_letters; }

// Returns the nodes whose edges lead to the inlet. Of `skipped`, only `dead_letters` applies to these edges.
std::vector<NodeBase*> feeders_of(Upstreams& inlet, Without skipped) PENSTOCK_REQUIRES(shape_mutex());
// Returns the nodes that are one edge away. A node appears once for each such edge.
std::vector<NodeBase*> neighbours_of(NodeBase& node, Direction direction) PENSTOCK_REQUIRES(shape_mutex());

// Returns these nodes and all that can be reached from them, each once. It leaves out nodes that `enters` rejects.
std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction,
                            absl::FunctionRef<bool(NodeBase&)> enters) PENSTOCK_REQUIRES(shape_mutex());
std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction) PENSTOCK_REQUIRES(shape_mutex());
// Returns these nodes and all that can be reached from them along the edges that `follows` accepts, each once.
std::vector<NodeBase*> walk_along(const std::vector<NodeBase*>& from, Direction direction, EdgeChoice follows)
    PENSTOCK_REQUIRES(shape_mutex());

// Sorts the nodes so that each comes after those that feed it, except through an edge that closes a cycle.
std::vector<NodeBase*> feeders_first(std::vector<NodeBase*> nodes) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
