// Computes from the shape of a graph which nodes have event times. detail/graph/timing.hpp describes the result.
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
  Timing of_inputs(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

  std::unordered_map<const NodeBase*, Timing> known_;
};

}  // namespace penstock::detail
