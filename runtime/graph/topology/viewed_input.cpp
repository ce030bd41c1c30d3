// Finds out whether a later node may store a view of a node's input. Only then does ViewedInput
// (detail/graph/viewed_input.hpp) have to keep that input alive.
#include "penstock/detail/graph/viewed_input.hpp"

#include <algorithm>
#include <utility>

#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {

bool ViewedInput::is_stored_downstream(NodeBase& node) {
  if (!shape_.take_change()) return is_stored_;
  // The search ends at a node that keeps no views. Any other node may store one, unless it is a map without a queue
  // that stores no elements.
  const auto gets_views = [](NodeBase& each) { return !each.facts().keeps_no_views; };
  const auto stores = [](const NodeBase* each) {
    const NodeFacts facts = each->facts();
    return facts.role != Role::kMap || facts.queues || facts.elements == ElementUse::kStores;
  };
  const MutexLock lock(shape_mutex());
  return is_stored_ = std::ranges::any_of(walk({&node}, Direction::kDown, gets_views), stores);
}

}  // namespace penstock::detail
