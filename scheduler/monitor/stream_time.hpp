// A window emits nothing while its watermark stands still, and users need to see why. From the reports of a stream's
// nodes, these functions derive its watermark and its late elements for the dashboard. They also find two faults for
// the diagnosis (diagnosis.cpp): an input that holds the others back, and a watermark that is far in the future.
#pragma once

#include <optional>
#include <string>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the smallest watermark of the nodes, with the totals of their open windows and their late and dropped
// elements. Returns nothing for a stream without event time.
std::optional<TimeReport> event_time_of(const StreamSnapshot& stream);

// An input that keeps the windows or joins after it waiting, although other elements come.
struct SlowInput {
  const StreamNode* node;  // This is the event_time() of the input.
  std::string name;        // This is the name of that node, or of its source if the node has none.
  // The input is this far behind the fastest one. It is 0 if the input has no watermark yet.
  double seconds_behind;
};
// Returns the first input that is far behind the others, if there is one.
std::optional<SlowInput> slow_input_of(const StreamSnapshot& stream);

// Returns an event_time() whose watermark is far ahead of the client's clock, or null.
const StreamNode* node_ahead_of_clock(const StreamSnapshot& stream);

}  // namespace penstock::scheduler
