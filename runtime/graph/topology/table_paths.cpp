// Searches upstream from the table of a look_up() for its sources, and for the nodes in between that may combine rows.
#include "runtime/graph/topology/table_paths.hpp"

#include <algorithm>
#include <unordered_map>

#include "penstock/detail/graph/source_control.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

// Whether the node is the helper that stands between a table and its look_up().
bool is_table_node(const NodeBase* node) { return node->facts().replaces_rows; }

// Whether each output of the node depends on only one of its input elements. Another look_up() treats its elements that
// way, but not its table.
bool treats_rows_apart(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  const NodeFacts facts = node.facts();
  if (facts.replaces_rows) return false;
  if (facts.role == Role::kBuffer && facts.elements == ElementUse::kPasses) return true;
  const std::vector<NodeBase*> feeders = neighbours_of(node, Direction::kUp);
  return node.life()->is_stateless() || feeders.empty() || std::ranges::any_of(feeders, is_table_node);
}

}  // namespace

std::vector<TableSource> sources_of_table(Upstreams& rows) {
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> feeders = feeders_of(rows, kOnlyStreams);
  const std::vector<NodeBase*> nodes = walk(feeders, Direction::kUp);
  // A node that may combine rows is an obstacle for itself and all nodes before it. The map has its name for each of
  // them.
  std::unordered_map<const NodeBase*, std::string> obstacles;
  for (NodeBase* const node : nodes) {
    const bool is_own_table = is_table_node(node) && std::ranges::count(feeders, node) > 0;
    if (is_own_table || obstacles.contains(node) || treats_rows_apart(*node)) continue;
    for (const NodeBase* const before : walk({node}, Direction::kUp)) obstacles.emplace(before, node->name());
  }
  // The sources are the nodes without an input.
  std::vector<TableSource> sources;
  for (NodeBase* const node : nodes) {
    if (!neighbours_of(*node, Direction::kUp).empty()) continue;
    const auto* const source = node->as_source();
    sources.push_back({node->name(), source != nullptr ? source->throttle() : nullptr, obstacles[node]});
  }
  return sources;
}

}  // namespace penstock::detail
