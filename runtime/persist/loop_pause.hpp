// Keeps the loops of a graph from running callbacks, so that another thread can use the nodes. persist() needs that
// while it loads them, and a standby while it forks.
#pragma once

#include <memory>
#include <vector>

#include "penstock/detail/graph/graph.hpp"

namespace penstock::detail {

// Posts a callback to each loop of the nodes, which blocks that loop until this object is destroyed. The constructor
// waits for these callbacks to begin, but only for a limited time. A loop that the program runs itself may not run yet.
// If it starts later, it blocks in that callback.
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
