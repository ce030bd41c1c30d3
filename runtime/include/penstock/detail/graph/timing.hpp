// Finds out from the shape of a graph whether the elements of a node have event times.
#pragma once

#include <memory>
#include <set>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

struct ClockFacts;

// Both flags are false if only an edge that closes a cycle leads here.
struct Timing {
  bool some_timed = false;
  bool some_untimed = false;
  bool has_revisions = false;
  std::set<std::shared_ptr<const ClockFacts>> clocks = {};  // of the event_time() nodes that make the watermarks
};

// These functions lock shape_mutex(). The timing of several inputs combines those of each.
Timing timing_of_output(NodeBase& node);
Timing timing_of_inputs(NodeBase& node);

}  // namespace penstock::detail
