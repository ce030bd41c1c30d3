// The search that finds out whether elements have event times. It visits the nodes upstream first, and lets each node
// change the Timing (detail/graph/timing.hpp) of its inputs into that of its output: event_time(), for example, adds
// times. The functions of timing.hpp use it. So does watermarks.cpp, because a node must not wait for the watermark of
// an input without times.
#pragma once

#include <unordered_map>
#include <vector>

#include "penstock/detail/graph/timing.hpp"

namespace penstock::detail {

// One search for the Timing of nodes. It remembers the result for each node that it has visited, so use it only while
// the graph does not change.
class TimingWalk {
 public:
  Timing of_output(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
  Timing of_input(Upstreams& inlet) PENSTOCK_REQUIRES(shape_mutex());

  // Returns the nodes whose elements or errors come to the inlet, without edges that close a cycle.
  static std::vector<NodeBase*> feeders_of(Upstreams& inlet) PENSTOCK_REQUIRES(shape_mutex());

 private:
  // Combines the inlets of a node whose feeders are all in `known_`.
  Timing of_inputs(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

  std::unordered_map<const NodeBase*, Timing> known_;
};

}  // namespace penstock::detail
