// Pauses the file that is ahead in a join in event time.
#pragma once

#include <cstddef>

#include "penstock/detail/nodes/join_pause.hpp"

namespace penstock::detail {

// It waits only for an input whose sources are finite and running, because no other input is sure to catch up. It pauses only
// finite sources: a live one may lose input, and the elements of ranges on one loop have a fixed order.
class WatermarkPause final : public JoinPause {
 public:
  using JoinPause::JoinPause;

 private:
  bool must_wait(std::size_t side) override;
  bool may_pause(const SourcePace& source) const override;
};

}  // namespace penstock::detail
