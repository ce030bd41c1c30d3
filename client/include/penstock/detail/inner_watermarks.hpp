// Recovers the watermarks between the elements of a run, for a node that passes these elements on one by one. A *run*
// is a group of consecutive elements that travel as one task. Watermarks do not end it, so each element's ticket has
// the last watermark before it.
#pragma once

#include <optional>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/ticket.hpp"

namespace penstock::detail {

// Remembers the last watermark that one node has passed, so that none passes twice. Use it on the node's thread.
class InnerWatermarks {
 public:
  // Returns the watermark before the first element of the ticket, unless it has passed already.
  std::optional<Mark> before(const Ticket& ticket, NodeBase& node);
  void note(Mark mark) { passed_ = mark.time > passed_ ? mark.time : passed_; }

 private:
  EventNanos passed_ = kUntimed;
  std::optional<bool> are_valid_;
};

}  // namespace penstock::detail
