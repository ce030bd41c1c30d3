// Finds out from the shape of a graph whether the elements of a node have event times.
#pragma once

#include <memory>
#include <set>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

struct ClockFacts;

// Says whether the elements at some point have event times. `some_timed` and `some_untimed` are both false if only an
// edge that closes a cycle leads there.
struct Timing {
  bool some_timed = false;
  bool some_untimed = false;
  bool has_revisions = false;
  std::set<std::shared_ptr<const ClockFacts>> clocks = {};  // the event_time() nodes that make the watermarks
};

// These functions lock shape_mutex(). The timing of several inputs combines those of each.
Timing timing_of_output(NodeBase& node);
Timing timing_of_inputs(NodeBase& node);

}  // namespace penstock::detail
