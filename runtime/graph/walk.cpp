#include "runtime/graph/walk.hpp"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

namespace penstock::detail {
namespace {

std::vector<NodeBase*> fed_by(NodeBase& node, bool with_closing_edges) PENSTOCK_REQUIRES(shape_mutex()) {
  std::vector<NodeBase*> fed;
  if (auto* const outlet = dynamic_cast<OutletBase*>(&node)) {
    for (Upstreams* const inlet : outlet->downstreams().inlets()) {
      if (with_closing_edges || !outlet->downstreams().closes_cycle(inlet)) fed.push_back(&inlet->node());
    }
  }
  if (node.dead_letter() != nullptr && (with_closing_edges || !node.dead_letter_closes_cycle()))
    fed.push_back(&node.dead_letter()->node());
  return fed;
}

}  // namespace

std::vector<NodeBase*> neighbours_of(NodeBase& node, Direction direction) {
  if (direction == Direction::kDown) return fed_by(node, true);
  std::vector<NodeBase*> feeders;
  for (const Upstreams* const inlet : node.inlets()) {
    for (OutletBase* const from : inlet->from()) feeders.push_back(&from->node());
    for (NodeBase* const failing : inlet->dead_letters_of()) feeders.push_back(failing);
  }
  return feeders;
}

std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction,
                            absl::FunctionRef<bool(NodeBase&)> enters) {
  std::unordered_set<const NodeBase*> seen;
  std::vector<NodeBase*> found;
  const auto add = [&](const std::vector<NodeBase*>& nodes) {
    for (NodeBase* const node : nodes) {
      if (seen.insert(node).second && enters(*node)) found.push_back(node);
    }
  };
  add(from);
  for (std::size_t next = 0; next < found.size();) add(neighbours_of(*found[next++], direction));
  return found;
}

std::vector<NodeBase*> walk(const std::vector<NodeBase*>& from, Direction direction) {
  return walk(from, direction, [](NodeBase&) { return true; });
}

std::vector<NodeBase*> feeders_first(std::vector<NodeBase*> nodes) {
  std::ranges::sort(nodes, {}, [](const NodeBase* node) { return node->life()->id(); });
  std::unordered_map<const NodeBase*, std::size_t> unplaced;  // the number of its feeders
  for (const NodeBase* const node : nodes) unplaced[node] = 0;
  for (NodeBase* const node : nodes) {
    for (const NodeBase* const fed : fed_by(*node, false)) {
      if (unplaced.contains(fed)) ++unplaced[fed];
    }
  }
  std::erase_if(nodes, [&](const NodeBase* node) { return unplaced[node] > 0; });
  for (std::size_t next = 0; next < nodes.size();) {
    for (NodeBase* const fed : fed_by(*nodes[next++], false)) {
      if (unplaced.contains(fed) && --unplaced[fed] == 0) nodes.push_back(fed);
    }
  }
  return nodes;
}

bool has_passed_end(NodeBase& node) {
  const auto* const outlet = dynamic_cast<OutletBase*>(&node);
  return outlet != nullptr && outlet->downstreams().ended();
}

bool ends_early(NodeBase& node) {
  return !node.life()->closed() && std::ranges::any_of(node.inlets(), &Upstreams::open);
}

}  // namespace penstock::detail
