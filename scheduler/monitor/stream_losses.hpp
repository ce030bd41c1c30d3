// Decides whether a stream loses a large share of its elements, because they fail or are dropped as late.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Compares the losses of each node with the elements of that node, because filters and windows change their number.
class StreamLosses {
 public:
  // Returns nothing unless the share is large. It judges the recent elements, or the whole run if the stream has ended.
  std::optional<StreamLoss> judge(const GraphReport& report, TimePoint now);

 private:
  struct Counts {  // totals of a node
    TimePoint at = {};
    std::uint64_t in = 0;
    std::uint64_t out = 0;
    std::uint64_t failed = 0;
    std::uint64_t dropped = 0;

    StreamLoss since(const Counts& before) const;
  };
  static void advance(std::vector<Counts>& history, const Counts& last);

  std::unordered_map<std::uint64_t, std::vector<Counts>> nodes_;  // the recent elements came after the first entry
};

}  // namespace penstock::scheduler
