// An exchange passes on the smallest watermark of all shards, so a shard without input would hold back all windows.
// Lets the event_time() of a shard without input follow the watermarks of the other shards.
//
// One program would not wait for the files that a watched folder lacks, for partitions that do not exist, or for an
// input that is idle by idle_after. So the shard notes the highest watermark, makes sure that its sources have nothing,
// and then takes that watermark as its own. No shard is ever left out of the minimum, so the input of one that is down
// cannot become late.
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
  NodeLives roots_;
  const TimePoint start_;
  EventNanos goal_ = kUntimed;
  // The input that each source has had since the goal was set, by the id of the source.
  std::map<std::uint64_t, PresentInput> inputs_;
  bool is_probing_ = false;
  bool is_quiet_ = false;
};

}  // namespace penstock::detail
