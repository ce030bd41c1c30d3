#include "penstock/detail/graph/cycles.hpp"

#include <algorithm>
#include <optional>
#include <unordered_set>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/graph/source_node.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

bool is_among(const NodeBase& node, const std::vector<NodeBase*>& nodes) {
  return std::ranges::find(nodes, &node) != nodes.end();
}

// Searches upstream from `to`. Returns nothing if it finds too many nodes to be quick.
std::optional<bool> is_among_few_before(NodeBase& from, NodeBase& to) PENSTOCK_REQUIRES(shape_mutex()) {
  constexpr std::size_t kFew = 64;
  std::size_t edges = 0;
  const auto are_few = [&edges](NodeBase& node) {
    shape_mutex().assume_held();
    for (const Upstreams* inlet : node.inlets()) edges += inlet->feeders();
    return edges <= kFew;
  };
  if (is_among(from, walk({&to}, Direction::kUp, are_few))) return true;
  return edges <= kFew ? std::optional(false) : std::nullopt;
}

bool is_error_handler(NodeBase& node) {
  const auto inlets = node.inlets();
  return !inlets.empty() && takes_failures(*inlets.front());
}

}  // namespace

bool leads_to(NodeBase& from, NodeBase& to) {
  if (&from == &to) return true;
  // Usually one of the nodes is new, and has no edges yet.
  auto* const outlet = from.as_outlet();
  if ((outlet == nullptr || outlet->downstreams().count() == 0) && from.dead_letter() == nullptr) return false;
  const auto inlets = to.inlets();
  if (std::none_of(inlets.begin(), inlets.end(),
                   [](const Upstreams* inlet) PENSTOCK_REQUIRES(shape_mutex()) { return inlet->is_fed(); }))
    return false;
  // Searches upstream first, because `from` may be a hub with very many nodes downstream.
  if (const auto known = is_among_few_before(from, to)) return *known;
  return is_among(to, walk({&from}, Direction::kDown));
}

bool is_in_cycle(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  return is_among(node, walk(neighbours_of(node, Direction::kDown), Direction::kDown));
}

// An "error handler" is a node that only failures can reach. If such a node fails, and its dead-letter stream leads
// back to it through error handlers only, the failure would circulate without end. This function returns true in that
// case. If several nodes send their failures to one another, it returns true only for the newest. Cycles through other
// nodes are allowed, because they can repair elements.
bool fails_into_itself(NodeBase& node, NodeBase& errors) {
  {
    const MutexLock lock(shape_mutex());
    if (!leads_to(errors, node)) return false;  // the usual case; needs no walk through the graph
  }
  const auto nodes = node.graph()->nodes();
  const MutexLock lock(shape_mutex());
  std::vector<NodeBase*> sources;
  for (const auto& one : nodes) {
    if (is_source(*one) && !is_error_handler(*one)) sources.push_back(one.get());
  }
  const std::vector<NodeBase*> fed = walk_along(sources, Direction::kDown, carries_elements);
  const std::unordered_set<const NodeBase*> others(fed.begin(), fed.end());
  if (others.contains(&node)) return false;
  const auto id = [](const NodeBase& of) { return of.life()->id(); };
  const auto is_between_handlers = [&](const GraphEdge& edge) {
    return !others.contains(&edge.inlet.node()) && (carries_elements(edge) || id(edge.from) < id(node));
  };
  return is_among(node, walk_along({&errors}, Direction::kDown, is_between_handlers));
}

}  // namespace penstock::detail
