// Finds the neighbours of nodes, and removes nodes from their graph.
#include <unordered_set>

#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

using Nodes = std::vector<NodePtr>;

// Updates, from these outlets towards the sources, whether any node still needs elements. Returns the sources whose
// elements are not needed any more.
Nodes unheard_sources(std::vector<OutletBase*> changed) PENSTOCK_REQUIRES(shape_mutex()) {
  Nodes unheard;
  while (!changed.empty()) {
    OutletBase& outlet = *changed.back();
    changed.pop_back();
    if (!outlet.downstreams().update_listening()) continue;
    const bool listens = outlet.downstreams().anybody_listens();
    NodeBase& node = outlet.node();
    for (Upstreams* inlet : node.inlets()) {
      if (inlet->listens() == listens) continue;
      inlet->set_listens(listens);
      for (OutletBase* from : inlet->from()) {
        from->downstreams().add_deaf(listens ? -1 : 1);
        changed.push_back(from);
      }
    }
    const bool stops = !listens && !outlet.downstreams().ended() && node.as_source() != nullptr;
    if (auto pinned = stops ? node.life()->pin() : nullptr) unheard.push_back(std::move(pinned));
  }
  return unheard;
}

void stop_all(const Nodes& sources) {
  for (const auto& node : sources) node->as_source()->stop_unheard();
}

struct Detached {
  Nodes unheard;                     // sources whose elements are not needed any more
  Nodes behind;                      // owners of the nodes in `deserted`
  std::vector<Upstreams*> deserted;  // inlets that lost their last upstream
};

Detached detach(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  Detached detached;
  std::vector<OutletBase*> before;
  for (Upstreams* inlet : node.inlets()) {
    inlet->set_destroyed();
    for (OutletBase* from : inlet->from()) {
      from->downstreams().remove(inlet, *from);
      before.push_back(from);
    }
    for (NodeBase* user : inlet->dead_letters_of()) user->replace_dead_letter(nullptr);
  }
  if (auto* outlet = node.as_outlet()) {
    for (Upstreams* inlet : outlet->downstreams().inlets()) {
      outlet->downstreams().remove(inlet, *outlet);
      auto behind = inlet->deserted() ? inlet->node().life()->pin() : nullptr;
      if (!behind) continue;
      detached.behind.push_back(std::move(behind));
      detached.deserted.push_back(inlet);
    }
  }
  node.replace_dead_letter(nullptr);
  detached.unheard = unheard_sources(std::move(before));
  return detached;
}

// Collects each node once, without destroyed ones.
class Neighbours {
 public:
  void add(NodeBase& node) {
    if (!seen_.insert(&node).second) return;
    if (auto pinned = node.life()->pin()) nodes_.push_back(std::move(pinned));
  }
  Nodes take() { return std::move(nodes_); }

 private:
  std::unordered_set<const NodeBase*> seen_;
  Nodes nodes_;
};

}  // namespace

void destroy(NodeBase& node) {
  check_not_persisted(node);
  if (!node.can_be_destroyed()) {
    throw Error("destroy(): '" + node.name() +
                "' works with the cluster and cannot be destroyed alone, only with its whole graph");
  }
  if (!node.life()->destroy()) return;
  if (auto* source = node.as_source()) source->stop_source();
  const Detached detached = detach(node);
  for (Upstreams* inlet : detached.deserted) inlet->tell_deserted();
  stop_all(detached.unheard);
  if (auto owned = node.graph()->remove_node(node)) retire(std::move(owned));
}

void tell_sources(OutletBase& outlet) {
  const Nodes unheard = [&] {
    const MutexLock lock(shape_mutex());
    return unheard_sources({&outlet});
  }();
  stop_all(unheard);
}

void tell_of_end(OutletBase& outlet) {
  Nodes unheard;
  Nodes unneeded;
  {
    const MutexLock lock(shape_mutex());
    unheard = unheard_sources({&outlet});
    unneeded = Cancellable::mark_before(outlet.node(), !unheard.empty());
  }
  stop_all(unheard);
  for (const NodePtr& node : unneeded) node->as_cancellable()->cancel_if_unneeded();
}

Nodes upstreams_of(NodeBase& node) {
  Neighbours upstreams;
  const MutexLock lock(shape_mutex());
  for (Upstreams* inlet : node.inlets()) {
    for (OutletBase* from : inlet->from()) upstreams.add(from->node());
  }
  return upstreams.take();
}

Nodes downstreams_of(NodeBase& node) {
  Neighbours downstreams;
  const MutexLock lock(shape_mutex());
  if (auto* outlet = node.as_outlet()) {
    for (Upstreams* inlet : outlet->downstreams().inlets()) downstreams.add(inlet->node());
  }
  return downstreams.take();
}

}  // namespace penstock::detail
