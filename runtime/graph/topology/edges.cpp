// Lists the edges of a node, and decides which of them a search of the graph follows.
#include "runtime/graph/topology/edges.hpp"

#include <algorithm>
#include <unordered_set>

namespace penstock::detail {

bool Without::follows(const GraphEdge& edge) const {
  const NodeFacts from = edge.from.facts();
  if (early_ends && from.may_end_early) return false;
  if (edge.has_dead_letters) return !dead_letters;
  if (tables && from.replaces_rows) return false;
  if (!side_inputs && !joins) return true;
  NodeBase& to = edge.inlet.node();
  const std::vector<Upstreams*> inlets = to.inlets();
  // A node with a table, such as look_up(), does not count as a join. Its first inlet has the elements, and the other
  // one is the side input.
  if (to.facts().has_table) return !side_inputs || &edge.inlet == inlets.front();
  return !joins || inlets.size() == 1;
}

bool closes_no_cycle(const GraphEdge& edge) {
  shape_mutex().assume_held();
  return !(edge.has_dead_letters ? edge.from.dead_letter_closes_cycle()
                                 : edge.from.as_outlet()->downstreams().closes_cycle(&edge.inlet));
}

std::vector<GraphEdge> edges_into(NodeBase& node) {
  std::vector<GraphEdge> edges;
  for (Upstreams* const inlet : node.inlets()) {
    std::unordered_set<const OutletBase*> seen;
    for (OutletBase* const from : inlet->from()) {
      if (seen.insert(from).second) edges.push_back({from->node(), *inlet, false});
    }
    std::vector<NodeBase*> all_failing = inlet->dead_letters_of();
    std::ranges::sort(all_failing, {}, [](const NodeBase* each) { return each->life()->id(); });
    for (NodeBase* const failing : all_failing) edges.push_back({*failing, *inlet, true});
  }
  return edges;
}

std::vector<Upstreams*> inlets_after(const NodeBase& node) {
  const OutletBase* const outlet = node.as_outlet();
  return outlet != nullptr ? outlet->downstreams().inlets() : std::vector<Upstreams*>();
}

bool has_passed_end(NodeBase& node) {
  const auto* const outlet = node.as_outlet();
  return outlet != nullptr && outlet->downstreams().ended();
}

bool ends_early(NodeBase& node) {
  return !node.life()->closed() && std::ranges::any_of(node.inlets(), &Upstreams::open);
}

}  // namespace penstock::detail
