#include "penstock/detail/nodes/viewed_input.hpp"

#include <algorithm>
#include <utility>

#include "runtime/graph/walk.hpp"

namespace penstock::detail {

bool ViewedInput::is_stored_downstream(NodeBase& node) {
  const std::uint64_t version = shape_version();
  if (std::exchange(version_, version) == version) return is_stored_;
  const auto gets_views = [](NodeBase& each) { return !each.facts().keeps_no_views; };
  const auto stores = [](const NodeBase* each) {
    const NodeFacts facts = each->facts();
    return facts.role != Role::kMap || facts.queues || facts.elements == ElementUse::kStores;
  };
  const MutexLock lock(shape_mutex());
  return is_stored_ = std::ranges::any_of(walk({&node}, Direction::kDown, gets_views), stores);
}

}  // namespace penstock::detail
