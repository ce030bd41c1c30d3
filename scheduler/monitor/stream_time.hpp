// The event time of a stream, from the figures of its nodes.
#pragma once

#include <optional>
#include <string>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Has the smallest watermark and the sums. Returns nothing for a stream without event time.
std::optional<TimeReport> event_time_of(const StreamSnapshot& stream);

// An input that keeps the windows or joins after it waiting, although other elements come.
struct SlowInput {
  const StreamNode* node;  // its event_time()
  std::string name;        // of that node, or else of its source
  double seconds_behind;   // the fastest input; 0 if it has no watermark yet
};
std::optional<SlowInput> slow_input_of(const StreamSnapshot& stream);

// Returns an event_time() whose watermark is far ahead of the client's clock, or null.
const StreamNode* node_ahead_of_clock(const StreamSnapshot& stream);

}  // namespace penstock::scheduler
