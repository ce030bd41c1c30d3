// Searches a graph along its edges, including those to dead-letter streams.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

enum class Direction : std::uint8_t { kUp, kDown, kBoth };

struct GraphEdge {
  NodeBase& from;
  Upstreams& inlet;
  bool has_dead_letters;
};
using EdgeChoice = absl::FunctionRef<bool(const GraphEdge&)>;
inline bool carries_elements(const GraphEdge& edge) { return !edge.has_dead_letters; }

bool closes_no_cycle(const GraphEdge& edge);

// A stream that is connected to an inlet several times is one edge.
std::vector<GraphEdge> edges_into(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
std::vector<NodeBase*> neighbours_of(NodeBase& node, Direction direction) PENSTOCK_REQUIRES(shape_mutex());

// Returns these nodes and all that can be reached from them, each once. It leaves out nodes that `enters` rejects.
std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction,
                            absl::FunctionRef<bool(NodeBase&)> enters) PENSTOCK_REQUIRES(shape_mutex());
std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction) PENSTOCK_REQUIRES(shape_mutex());
// The same, only along the edges that `follows` accepts.
std::vector<NodeBase*> walk_along(const std::vector<NodeBase*>& from, Direction direction, EdgeChoice follows)
    PENSTOCK_REQUIRES(shape_mutex());
// Like walk_along(), for callers that use the nodes without shape_mutex(). It leaves out destroyed nodes.
std::vector<NodePtr> walk_and_pin(const std::vector<NodeBase*>& from, Direction direction, EdgeChoice follows);

// Sorts the nodes so that each comes after those that feed it, except through an edge that closes a cycle.
std::vector<NodeBase*> feeders_first(std::vector<NodeBase*> nodes) PENSTOCK_REQUIRES(shape_mutex());

// Whether a single source feeds the whole join, through nodes that pass elements on immediately. Without `counts_workers`, the
// question is about the local graph, in which no element waits for a task.
bool is_fed_by_one_source(NodeBase& join, bool counts_workers) PENSTOCK_REQUIRES(shape_mutex());

// Whether the node has passed the end of its stream on. False for a sink.
bool has_passed_end(NodeBase& node);
// For a node that passes the end on: whether that is its own decision, as in slice(), and not that of its input or of close().
bool ends_early(NodeBase& node);

}  // namespace penstock::detail
