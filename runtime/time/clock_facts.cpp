#include "runtime/time/clock_facts.hpp"

#include <algorithm>

#include "penstock/detail/graph/timing.hpp"

namespace penstock::detail {

Clocks clocks_before(const NodeBase& node) { return timing_of_inputs(const_cast<NodeBase&>(node)).clocks; }

bool awaits_backlog(const NodeBase& node) {
  return std::ranges::any_of(clocks_before(node), [](const auto& clock) { return clock->awaits_backlog.load(); });
}

}  // namespace penstock::detail
