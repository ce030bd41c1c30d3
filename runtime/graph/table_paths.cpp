#include "runtime/graph/table_paths.hpp"

#include <algorithm>
#include <unordered_map>

#include "penstock/detail/graph/source_control.hpp"
#include "runtime/graph/walk.hpp"
#include "runtime/sources/table_refresh.hpp"

namespace penstock::detail {
namespace {

bool is_table_node(const NodeBase* node) { return node->facts().replaces_rows; }

std::vector<NodeBase*> nodes_until_tables(NodeBase& source) PENSTOCK_REQUIRES(shape_mutex()) {
  return walk_along({&source}, Direction::kDown,
                    [](const GraphEdge& edge) { return carries_elements(edge) && !is_table_node(&edge.from); });
}

// Another look_up() does so for its elements, but not for its table.
bool treats_rows_apart(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  const NodeFacts facts = node.facts();
  if (facts.replaces_rows) return false;
  if (facts.role == Role::kBuffer && facts.elements == ElementUse::kPasses) return true;
  const std::vector<NodeBase*> feeders = neighbours_of(node, Direction::kUp);
  return node.life()->is_stateless() || feeders.empty() || std::ranges::any_of(feeders, is_table_node);
}

}  // namespace

bool feeds_a_table(NodeBase& source) {
  const MutexLock lock(shape_mutex());
  return std::ranges::any_of(nodes_until_tables(source), is_table_node);
}

bool only_feeds_tables(NodeBase& source) {
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> nodes = nodes_until_tables(source);
  for (NodeBase* const node : nodes) {
    const auto* const outlet = dynamic_cast<OutletBase*>(node);
    if (outlet == nullptr || outlet->downstreams().count() == 0) return false;
  }
  return std::ranges::any_of(nodes, is_table_node);
}

void announce_whole_table(NodeBase& source) {
  dynamic_cast<SourceControl&>(source).pace()->set_table(std::make_shared<TableVersion>());
}

std::vector<TableSource> sources_of_table(Upstreams& rows) {
  const MutexLock lock(shape_mutex());
  std::vector<NodeBase*> feeders;
  for (OutletBase* const from : rows.from()) feeders.push_back(&from->node());
  const std::vector<NodeBase*> nodes = walk(feeders, Direction::kUp);
  std::unordered_map<const NodeBase*, std::string> obstacles;
  for (NodeBase* const node : nodes) {
    const bool is_own_table = is_table_node(node) && std::ranges::count(feeders, node) > 0;
    if (is_own_table || obstacles.contains(node) || treats_rows_apart(*node)) continue;
    for (const NodeBase* const before : walk({node}, Direction::kUp)) obstacles.emplace(before, node->name());
  }
  std::vector<TableSource> sources;
  for (NodeBase* const node : nodes) {
    if (!neighbours_of(*node, Direction::kUp).empty()) continue;
    const auto* const source = dynamic_cast<SourceControl*>(node);
    sources.push_back({node->name(), source != nullptr ? source->pace() : nullptr, obstacles[node]});
  }
  return sources;
}

}  // namespace penstock::detail
