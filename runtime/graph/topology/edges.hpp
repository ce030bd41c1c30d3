// Describes the edges of a graph, for the searches of topology.hpp and walk.hpp. Not every edge counts for every
// question. For example, a search for the sinks that get a node's results must not follow the edge that carries the
// node's failed elements (its *dead letters*). So a search takes a `Without`, such as {.dead_letters = true}.
#pragma once

#include <vector>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Connects the output of a node, or its errors, to an inlet of another node. It is valid while shape_mutex() is held.
struct GraphEdge {
  NodeBase& from;
  Upstreams& inlet;
  bool has_dead_letters;  // the edge carries the failed elements of `from`, not its results
};

// Names the kinds of edges that a search does not follow. By default, it follows all.
struct Without {
  bool dead_letters = false;  // from a node to the stream of its errors
  bool tables = false;        // from the node that takes the rows of a look_up() to that look_up()
  bool side_inputs = false;   // into an input that gives no results itself: the second one of look_up() or as_of()
  bool joins = false;         // into a node that combines the elements of several inputs, such as zip()
  bool early_ends = false;    // from a node that can end its stream before its input has ended, such as slice()

  bool follows(const GraphEdge& edge) const;
};
// Follows only the edges of streams.
inline constexpr Without kOnlyStreams{.dead_letters = true};

// Whether the edge was connected without closing a cycle. The caller must hold shape_mutex().
bool closes_no_cycle(const GraphEdge& edge);

// Returns the edges of each inlet in turn: first its streams, and then its dead letters, in the order in which their
// nodes were created. A stream that is connected to an inlet several times is one edge.
std::vector<GraphEdge> edges_into(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

// Returns the inlets that get the elements of the node, in the order of connecting.
std::vector<Upstreams*> inlets_after(const NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

// Whether the node has passed the end of its stream on. It returns false for a sink.
bool has_passed_end(NodeBase& node);
// Whether the node ends its stream by its own decision, as slice() does: it was not closed, and an input is still open.
// Call it when the node passes the end on.
bool ends_early(NodeBase& node);

}  // namespace penstock::detail
