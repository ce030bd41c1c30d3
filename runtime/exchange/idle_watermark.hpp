// Lets the event_time() of a shard without input follow the watermarks of the other shards. An exchange passes on the
// smallest watermark of all shards, so such a shard would otherwise keep the windows of all shards open.
//
// A program without shards would not wait for the files that a watched folder lacks, for partitions that do not exist,
// or for an input that has been silent for the option idle_after. So the shard notes the highest watermark of all
// shards as its *goal*. It makes sure that its sources have nothing to emit, and then takes the goal as its own
// watermark. No shard is ever left out of the minimum, so the input of a shard that is down cannot become late.
#pragma once

#include <cstdint>
#include <map>

#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/time/watermark_maker.hpp"
#include "runtime/graph/probe.hpp"

namespace penstock::detail {

// Advances the watermark of one event_time() node, the *clock*, while its sources have nothing. At most one probe is in
// flight. Use the object on the loop of the clock. It must live as long as the graph.
class IdleWatermark {
 public:
  explicit IdleWatermark(WatermarkMaker& clock);

  // Offers the highest watermark of all shards as the next goal. Call it regularly.
  void offer(EventNanos highest);

 private:
  bool has_nothing(NodeBase& root);
  void follow();

  WatermarkMaker& clock_;
  // The nodes at which the inputs of the clock begin.
  NodeLives roots_;
  const TimePoint start_;
  EventNanos goal_ = kUntimed;
  // The input that each source has had since the goal was set, by the id of the source.
  std::map<std::uint64_t, PresentInput> inputs_;
  bool is_probing_ = false;
  // Whether all roots that the current probe has visited have nothing to emit.
  bool is_quiet_ = false;
};

}  // namespace penstock::detail
