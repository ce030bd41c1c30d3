#include "penstock/detail/nodes/joins/unused_values.hpp"

#include <bit>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

void UnusedValues::report(NodeReport& report) const { report.rows.waiting = std::popcount(inputs_.load()); }

void UnusedValues::saves(SavedState& saved) {
  if (saved.is_loading() ? saved.has_more() : inputs_ != 0) inputs_ = saved.number(inputs_);
}

}  // namespace penstock::detail
