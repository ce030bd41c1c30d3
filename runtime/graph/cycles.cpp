#include "penstock/detail/graph/cycles.hpp"

#include <algorithm>
#include <optional>
#include <unordered_set>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/graph/source_node.hpp"

namespace penstock::detail {
namespace {

struct Edge {
  NodeBase* from;
  NodeBase* to;
  bool errors;  // leads to a dead-letter stream
};

std::vector<Edge> edges_of(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  std::vector<Edge> edges;
  if (auto* const outlet = dynamic_cast<OutletBase*>(&node)) {
    for (Upstreams* inlet : outlet->downstreams().inlets()) edges.push_back({&node, &inlet->node(), false});
  }
  if (auto* const errors = node.dead_letter()) edges.push_back({&node, &errors->node(), true});
  return edges;
}

// Returns the given nodes and all nodes reachable from them along edges for which `follow` returns true.
template <class Follow>
std::unordered_set<const NodeBase*> reached(std::vector<NodeBase*> from, Follow follow)
    PENSTOCK_REQUIRES(shape_mutex()) {
  std::unordered_set<const NodeBase*> seen(from.begin(), from.end());
  while (!from.empty()) {
    NodeBase& node = *from.back();
    from.pop_back();
    for (const Edge& edge : edges_of(node)) {
      if (follow(edge) && seen.insert(edge.to).second) from.push_back(edge.to);
    }
  }
  return seen;
}

bool any_edge(const Edge&) { return true; }

// Searches upstream from `to`. Returns nothing if it finds too many nodes to be quick.
std::optional<bool> is_among_few_before(NodeBase& from, NodeBase& to) PENSTOCK_REQUIRES(shape_mutex()) {
  constexpr std::size_t kFew = 64;
  std::vector<NodeBase*> before{&to};
  const auto add = [&](NodeBase& node) {
    if (std::find(before.begin(), before.end(), &node) == before.end()) before.push_back(&node);
  };
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i] == &from) return true;
    for (const Upstreams* inlet : before[i]->inlets()) {
      if (before.size() + inlet->feeders() > kFew) return {};
      for (OutletBase* outlet : inlet->from()) add(outlet->node());
      for (NodeBase* failing : inlet->dead_letters_of()) add(*failing);
    }
  }
  return false;
}

bool takes_failures(NodeBase& node) {
  const auto inlets = node.inlets();
  return !inlets.empty() && dynamic_cast<Inlet<Failure>*>(inlets.front()) != nullptr;
}

}  // namespace

bool leads_to(NodeBase& from, NodeBase& to) {
  if (&from == &to) return true;
  // Usually one of the nodes is new, and has no edges yet.
  auto* const outlet = dynamic_cast<OutletBase*>(&from);
  if ((outlet == nullptr || outlet->downstreams().count() == 0) && from.dead_letter() == nullptr) return false;
  const auto inlets = to.inlets();
  if (std::none_of(inlets.begin(), inlets.end(),
                   [](const Upstreams* inlet) PENSTOCK_REQUIRES(shape_mutex()) { return inlet->is_fed(); }))
    return false;
  // Searches upstream first, because `from` may be a hub with very many nodes downstream.
  if (const auto known = is_among_few_before(from, to)) return *known;
  return reached({&from}, any_edge).contains(&to);
}

bool CycleWatch::is_in_cycle(NodeBase& node) {
  if (version_ == shape_version()) return in_cycle_;
  const MutexLock lock(shape_mutex());
  version_ = shape_version();
  std::vector<NodeBase*> next;
  for (const Edge& edge : edges_of(node)) next.push_back(edge.to);
  return in_cycle_ = reached(std::move(next), any_edge).contains(&node);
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
    if (is_source(*one) && !takes_failures(*one)) sources.push_back(one.get());
  }
  const auto others = reached(std::move(sources), [](const Edge& edge) { return !edge.errors; });
  if (others.contains(&node)) return false;
  const auto id = [](const NodeBase& of) { return of.life()->id(); };
  return reached(
             {&errors},
             [&](const Edge& edge) { return !others.contains(edge.to) && (!edge.errors || id(*edge.from) < id(node)); })
      .contains(&node);
}

}  // namespace penstock::detail
