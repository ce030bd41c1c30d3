// Tells a source with partitions about the event_time() nodes after it. These functions lock shape_mutex().
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/partitions.hpp"

namespace penstock::detail {

// Returns the partitions of this source, and of the sources whose watermarks meet with its own in a window or join. The
// result is empty if its elements have no times, or come in any order.
std::vector<std::shared_ptr<Partitions>> sources_in_step_with(NodeBase& source);

// A watermark that stays at one partition, although another one is well ahead.
struct HeldWatermark {
  std::string node;
  std::string partition;
  bool has_idle_after = false;
};
std::vector<HeldWatermark> held_watermarks_after(NodeBase& source);

}  // namespace penstock::detail
