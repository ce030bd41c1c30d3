// Pauses the input that is ahead in a join in event time.
#pragma once

#include <cstddef>
#include <vector>

#include "penstock/detail/nodes/joins/join_pause.hpp"

namespace penstock::detail {

// It waits only for sources that are sure to catch up: finite ones that run, and partitions with a backlog. It also pauses only
// these: another live source may lose input, and the elements of ranges on one loop have a fixed order.
class WatermarkPause final : public JoinPause {
 public:
  using JoinPause::JoinPause;

 private:
  bool must_wait(std::size_t side) override;
  bool may_pause(const SourceThrottle& source) const override;

  std::vector<const SourceThrottle*> pausable_;  // from the last must_wait()
};

}  // namespace penstock::detail
