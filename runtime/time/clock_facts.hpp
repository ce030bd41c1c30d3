// Tells windows and joins about the event_time() nodes that give them their times.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>

#include "penstock/detail/graph/node.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock::detail {

// The options and findings of one event_time() node, which the nodes after it need for their messages. That node writes
// them, and any thread may read them. They may outlive the node.
struct ClockFacts {
  explicit ClockFacts(const EventTimeOptions& given) : options(given) {}

  const EventTimeOptions options;
  std::atomic<bool> awaits_backlog{false};  // It is set while any_order holds the watermark back.
  // With a max_delay of so many nanoseconds, no element of this run would have been behind the watermark.
  std::atomic<std::int64_t> enough_delay{0};
};
using Clocks = std::set<std::shared_ptr<const ClockFacts>>;

Clocks clocks_before(const NodeBase& node);
// Returns whether any_order holds a watermark back that comes to this node.
bool awaits_backlog(const NodeBase& node);

}  // namespace penstock::detail
