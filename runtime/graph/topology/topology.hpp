// Answers questions about the shape of a graph: the inputs of a node, and the paths of its elements.
//
// Other layers ask here, and never search a graph themselves, so each question has one answer. Where callers need
// different answers, they say in `skipped` which kinds of edges do not count. Each call searches the graph as it is
// now, because graphs may change while they run. Code that asks for each element keeps the answer in a ShapeCache.
//
// All functions are thread-safe. They lock shape_mutex(), unless they require it.
#pragma once

#include <string>
#include <unordered_set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/topology/edges.hpp"

namespace penstock::detail {

// Refers to nodes without keeping them alive. A NodeLife outlives its node, and its pin() returns null afterwards.
using NodeLives = std::vector<Shared<NodeLife>>;
NodeLives lives_of(const std::vector<NodeBase*>& nodes);

// Describes a node together with all nodes that feed it. A *total* is an aggregate of a whole stream, which is emitted
// at the stream's end.
struct InputFacts {
  bool has_results_at_end() const { return has_total || (needs_whole_input && has_window); }

  NodeLives roots;           // the nodes to which no edge leads
  NodeLives sources;         // the roots that start() controls, the nearest first
  NodeLives live_sources;    // the sources that may never end
  bool takes_emits = false;  // a root gets its elements from emit()
  // All elements come from finite sources. A dead-letter stream does not end with them, so it makes an input infinite.
  bool is_finite = false;
  bool begins_again = false;       // a source emits the same elements in each run, unless persist() has its position
  bool may_be_endless = false;     // a finite source cannot tell whether its end will come
  bool needs_whole_input = false;  // a total or an event_time() with any_order holds results back until the end
  bool has_total = false;          // a total is among these nodes
  bool has_window = false;         // a window in event time is among them
  bool borrows_origins = false;    // a node gives its results the origin of only one of their elements
};
InputFacts input_of(NodeBase& node, Without skipped = {});
// Describes the streams that are connected to one inlet. The inlet's own node does not count.
InputFacts input_of(Upstreams& inlet, Without skipped = {});

// Whether all elements in the whole graph of this node come from finite sources.
bool is_in_finite_job(NodeBase& node);

// Describes a node together with all nodes that it feeds.
struct OutputFacts {
  bool needs_whole_input = false;  // a total or an event_time() with any_order holds results back until the end
  bool uses_event_time = false;    // a node makes watermarks or waits for them
  bool has_join = false;           // a node has several inlets
  bool fills_table = false;        // the elements become rows of a look_up()
  bool forgets_rows = false;       // such a table must not keep the rows that its source has lost
  bool keeps_rows = false;         // a table() needs all elements, from the first one on
  bool has_last_node = false;      // a node has no downstream, so the elements end there
};
OutputFacts output_of(NodeBase& node, Without skipped = {});

// Whether all elements of the node become rows of look_up(). Dead letters do not count.
bool only_feeds_tables(NodeBase& node);

// The next functions are for a component that looks for nodes of its own classes. They return the given nodes and then
// those that can be reached, the nearest first. They leave destroyed nodes out. A node for which `is_border` returns
// true is returned, but the search does not go beyond it, unless it began there. `is_border` runs with shape_mutex().
using IsBorder = absl::FunctionRef<bool(NodeBase&)>;
inline bool no_border(NodeBase& /*node*/) { return false; }
std::vector<NodePtr> nodes_before(NodeBase& node, Without skipped, IsBorder is_border = no_border);
std::vector<NodePtr> nodes_before(const std::vector<NodePtr>& nodes, Without skipped);
std::vector<NodePtr> nodes_before(Upstreams& inlet, Without skipped, IsBorder is_border = no_border);
std::vector<NodePtr> nodes_after(NodeBase& node, Without skipped, IsBorder is_border = no_border);
std::vector<NodePtr> nodes_after(const std::vector<NodePtr>& nodes, Without skipped);
// Does what nodes_after() does, but owns no node. The nodes exist until the lock is released. A thread that only watches
// a graph must use this function, so that it never runs the destructor of a node.
std::vector<NodeBase*> borrow_nodes_after(const std::vector<NodeBase*>& nodes, Without skipped,
                                          IsBorder is_border = no_border) PENSTOCK_REQUIRES(shape_mutex());
// Returns the nodes that streams connect with this one, in any direction.
std::vector<NodePtr> connected_nodes(NodeBase& node);
// Returns the nodes whose elements meet those of this node later, and that come neither before nor after it.
std::vector<NodePtr> nodes_beside(NodeBase& node);
// Returns the nodes before this one as long as each has a single stream as its input, the nearest first. The table of a
// node in the chain does not count.
std::vector<NodePtr> chain_before(NodeBase& node);

// Returns the nearest name that the program has given to a node before the inlet. The result is empty if there is none,
// or if several streams meet before it.
std::string nearest_name_before(Upstreams& inlet);

// Whether a single source feeds the whole join, through nodes that pass elements on immediately. If so, an emit() that
// waits in the join for a partner blocks the only source of that partner. If `counts_workers` is false, the question is
// about the same graph without scatter(), in which no element waits for a task.
bool is_fed_by_one_source(NodeBase& join, bool counts_workers) PENSTOCK_REQUIRES(shape_mutex());

// Returns those of the nodes that get only dead letters or late elements.
std::unordered_set<const NodeBase*> nodes_aside(const std::vector<NodeBase*>& all) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
