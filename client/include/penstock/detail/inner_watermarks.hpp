// Puts watermarks back between the elements of a run. A *run* is a group of consecutive elements that travel as one
// task. If each watermark ended a run, runs would be short. So scatter() notes the last watermark in the ticket of each
// element instead. A node that takes runs apart, such as gather(), uses this class to emit each watermark at its
// original position. For example, the input a, watermark 5, b travels as the run (a, b), and 5 is emitted again before
// b.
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
  // Notes a watermark that the node has passed on as an ordinary mark.
  void note(Mark mark) { passed_ = mark.time > passed_ ? mark.time : passed_; }

 private:
  EventNanos passed_ = kUntimed;
  // Says whether the watermarks in the tickets may be used at this node. before() finds that out once.
  std::optional<bool> are_valid_;
};

}  // namespace penstock::detail
