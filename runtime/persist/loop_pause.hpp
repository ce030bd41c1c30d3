// Keeps the loops of a graph from running callbacks, so that another thread can use the nodes.
#pragma once

#include <memory>
#include <vector>

#include "penstock/detail/graph/graph.hpp"

namespace penstock::detail {

// Blocks each loop of the nodes in a callback until the object is destroyed. A loop of the program may not run yet. So
// after a short wait, it is enough that its next callback would block.
class LoopPause {
 public:
  explicit LoopPause(const std::vector<NodePtr>& nodes);
  ~LoopPause();
  LoopPause(const LoopPause&) = delete;
  LoopPause& operator=(const LoopPause&) = delete;

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace penstock::detail
