// The Kafka source needs to know how the times of its partitions are used downstream. It pauses partitions that are far
// ahead of others, and it tells the user which partition holds a watermark back. These functions find the facts for
// both in the event_time() nodes after a source, which the code calls its clocks. They lock shape_mutex().
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/partitions.hpp"

namespace penstock::detail {

// Returns the partitions that should advance together: those of this source, and of the sources whose watermarks meet
// with its own in a window or join. The result is empty if no event_time() follows the source, or if all that follow
// have the option any_order.
std::vector<std::shared_ptr<Partitions>> sources_in_step_with(NodeBase& source);

// A watermark that the slowest `partition` holds back, although another one is more than 5 s ahead. `node` is the name
// of the event_time(), and `has_idle_after` says whether it has that option.
struct HeldWatermark {
  std::string node;
  std::string partition;
  bool has_idle_after = false;
};
std::vector<HeldWatermark> held_watermarks_after(NodeBase& source);

}  // namespace penstock::detail
