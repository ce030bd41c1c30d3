// Searches a graph breadth-first, and sorts nodes in the direction in which elements flow. Neither uses recursion,
// because a graph can be a very long chain.
#include "runtime/graph/topology/walk.hpp"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>
#include <utility>

namespace penstock::detail {
namespace {

bool is_any_edge(const GraphEdge& /*edge*/) { return true; }
bool is_any_node(NodeBase& /*node*/) { return true; }

std::vector<NodeBase*> neighbours_along(NodeBase& node, Direction direction, EdgeChoice follows)
    PENSTOCK_REQUIRES(shape_mutex()) {
  std::vector<NodeBase*> found;
  const auto add = [&](const GraphEdge& edge) {
    if (follows(edge)) found.push_back(&edge.from == &node ? &edge.inlet.node() : &edge.from);
  };
  if (direction != Direction::kUp) {
    if (auto* const outlet = node.as_outlet()) {
      for (Upstreams* const inlet : outlet->downstreams().inlets()) add({node, *inlet, false});
    }
    if (Upstreams* const errors = node.dead_letter()) add({node, *errors, true});
  }
  if (direction != Direction::kDown) {
    for (Upstreams* const inlet : node.inlets()) {
      for (OutletBase* const from : inlet->from()) add({from->node(), *inlet, false});
      for (NodeBase* const failing : inlet->dead_letters_of()) add({*failing, *inlet, true});
    }
  }
  return found;
}

// Returns the nodes that can be reached from `from`, the nearest first. The result also serves as the queue of the
// search.
std::vector<NodeBase*> search_graph(const std::vector<NodeBase*>& from, Direction direction, EdgeChoice follows,
                                    absl::FunctionRef<bool(NodeBase&)> enters) PENSTOCK_REQUIRES(shape_mutex()) {
  std::unordered_set<const NodeBase*> seen;
  std::vector<NodeBase*> found;
  const auto add = [&](const std::vector<NodeBase*>& nodes) {
    for (NodeBase* const node : nodes) {
      if (seen.insert(node).second && enters(*node)) found.push_back(node);
    }
  };
  add(from);
  for (std::size_t next = 0; next < found.size();) add(neighbours_along(*found[next++], direction, follows));
  return found;
}

}  // namespace

std::vector<NodeBase*> neighbours_of(NodeBase& node, Direction direction) {
  return neighbours_along(node, direction, is_any_edge);
}

std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction,
                            absl::FunctionRef<bool(NodeBase&)> enters) {
  return search_graph(from, direction, is_any_edge, enters);
}

std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction) {
  return search_graph(from, direction, is_any_edge, is_any_node);
}

std::vector<NodeBase*> walk_along(const std::vector<NodeBase*>& from, Direction direction, EdgeChoice follows) {
  return search_graph(from, direction, follows, is_any_node);
}

std::vector<NodeBase*> feeders_of(Upstreams& inlet, Without skipped) {
  std::vector<NodeBase*> feeders;
  for (const GraphEdge& edge : edges_into(inlet.node())) {
    if (&edge.inlet == &inlet && !(edge.has_dead_letters && skipped.dead_letters)) feeders.push_back(&edge.from);
  }
  return feeders;
}

// This is Kahn's topological sort. It begins with the nodes without feeders, in the order of their creation, and
// appends each other node when its last feeder has been placed.
std::vector<NodeBase*> feeders_first(std::vector<NodeBase*> nodes) {
  std::ranges::sort(nodes, {}, [](const NodeBase* node) { return node->life()->id(); });
  std::unordered_map<const NodeBase*, std::size_t> unplaced;  // for each node, the feeders that are not sorted yet
  for (const NodeBase* const node : nodes) unplaced[node] = 0;
  for (NodeBase* const node : nodes) {
    for (const NodeBase* const fed : neighbours_along(*node, Direction::kDown, closes_no_cycle)) {
      if (unplaced.contains(fed)) ++unplaced[fed];
    }
  }
  std::erase_if(nodes, [&](const NodeBase* node) { return unplaced[node] > 0; });
  for (std::size_t next = 0; next < nodes.size();) {
    for (NodeBase* const fed : neighbours_along(*nodes[next++], Direction::kDown, closes_no_cycle)) {
      if (unplaced.contains(fed) && --unplaced[fed] == 0) nodes.push_back(fed);
    }
  }
  return nodes;
}

}  // namespace penstock::detail
