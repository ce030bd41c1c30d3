// Finds cycles in a graph.
#pragma once

#include <cstdint>

#include "penstock/detail/graph/graph.hpp"

namespace penstock::detail {

class NodeBase;

// Whether `to` is `from` or is reachable from it, along dead-letter edges as well.
bool leads_to(NodeBase& from, NodeBase& to) PENSTOCK_REQUIRES(shape_mutex());

// Tells whether elements that leave a node may come back to it. The answer is cached until an edge changes.
class CycleWatch {
 public:
  bool is_in_cycle(NodeBase& node);

 private:
  std::uint64_t version_ = ~std::uint64_t{0};
  bool in_cycle_ = false;
};

// Whether the dead-letter stream would return failures of this node to the node itself, where they would fail again.
bool fails_into_itself(NodeBase& node, NodeBase& errors);

}  // namespace penstock::detail
