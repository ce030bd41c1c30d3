// Decides whether a stream loses a large share of its elements, because they fail or are dropped as late.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Detects large losses in the reports of one stream. It compares the losses of each node with the elements of that
// node, because filters and windows change their number. The shares of the nodes on one path combine, but those of
// parallel branches do not. It keeps a limited history for each node of the last report.
class LossDetector {
 public:
  // Returns the loss if its share is large. It judges the recent elements, or the whole run if the stream has ended.
  std::optional<StreamLoss> judge(const GraphReport& report, TimePoint now);

 private:
  struct Counts {  // These are the totals of a node at one time.
    TimePoint at = {};
    std::uint64_t in = 0;
    std::uint64_t out = 0;
    std::uint64_t failed = 0;
    std::uint64_t dropped = 0;

    StreamLoss since(const Counts& before) const;
  };
  static void advance(std::vector<Counts>& history, const Counts& last);

  // Each node has a history of its totals. Its recent elements are those after the first entry.
  std::unordered_map<std::uint64_t, std::vector<Counts>> nodes_;
};

}  // namespace penstock::scheduler
