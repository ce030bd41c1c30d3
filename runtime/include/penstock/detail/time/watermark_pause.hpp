// Pauses the input that is ahead in a join in event time.
#pragma once

#include <cstddef>
#include <vector>

#include "penstock/detail/nodes/joins/join_pause.hpp"

namespace penstock::detail {

// Makes the input with the later watermark wait. It waits only for sources that are sure to catch up: finite ones that
// run, and partitions with a backlog. It also pauses only such sources. Another live source may lose input, and the
// elements of ranges on one loop have a fixed order.
class WatermarkPause final : public JoinPause {
 public:
  using JoinPause::JoinPause;

 private:
  bool must_wait(std::size_t side) override;
  bool may_pause(const SourceThrottle& source) const override;

  std::vector<const SourceThrottle*> pausable_;  // The last must_wait() has found them.
};

}  // namespace penstock::detail
