// A stream can look healthy although many of its elements fail, or are dropped as late. The monitor (streams.hpp) gives
// each report of a stream to a LossDetector, so that the dashboard can warn if at least a fifth of them is lost.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Detects large losses in the reports of one stream. A node's share is its losses divided by its own elements, because
// filters and windows change the number of elements. The shares on one path combine: two nodes that each lose 10 % lose
// 19 % together. Of parallel branches, the worst one counts. It keeps a limited history for each node.
class LossDetector {
 public:
  // If the share of the worst path is large, this returns the loss of its worst node, with the share of the whole path.
  // It judges the recent elements, or the whole run if the stream has ended.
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
  // Adds the totals `last` to the history of a node if a step is due, and drops the entries that are no longer recent.
  static void advance(std::vector<Counts>& history, const Counts& last);

  // Each node has a history of its totals. Its recent elements are those after the first entry.
  std::unordered_map<std::uint64_t, std::vector<Counts>> nodes_;
};

}  // namespace penstock::scheduler
