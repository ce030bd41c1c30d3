// A join in event time stores the elements of one input until the watermark of the other has passed them. If one file
// is read much faster than the other, the join would store most of it. So the join (join_node.hpp) uses a
// WatermarkPause to pause the sources of the input that is ahead.
#pragma once

#include <cstddef>
#include <vector>

#include "penstock/detail/nodes/joins/join_pause.hpp"

namespace penstock::detail {

// Makes the input with the later watermark wait, but only if the sources of the other input are sure to catch up. That
// holds for finite sources that run, and for live sources whose partitions have a backlog of unread elements.
//
// It also pauses only sources of these two kinds. Any other live source may lose input during a pause. Sources that
// emit ranges on one loop are not paused either, because their elements have a fixed order.
class WatermarkPause final : public JoinPause {
 public:
  using JoinPause::JoinPause;

 private:
  bool must_wait(std::size_t side) override;
  bool may_pause(const SourceThrottle& source) const override;

  // The last must_wait() has found that these live sources may be paused.
  std::vector<const SourceThrottle*> pausable_;
};

}  // namespace penstock::detail
