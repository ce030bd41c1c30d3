// The errors of nodes that run in clients. They stay for a while after their stream has ended, like failed tasks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

class NodeErrors {
 public:
  static constexpr std::size_t kMostNodesWithErrors = 5000;  // the errors of further nodes are only on their stream

  // Takes the totals of a stream. `reporter` is as in GraphReport.
  void report(const StreamSnapshot& stream, const std::string& reporter, TimePoint now);

  // The node with the newest error is first.
  std::vector<NodeErrorSnapshot> snapshot(TimePoint now) const;

 private:
  struct Step {
    TimePoint at;
    std::uint64_t errors = 0;
  };
  struct Entry {
    NodeErrorSnapshot shown;
    std::deque<Step> steps;  // within kRecentErrors, oldest first
    TimePoint reported;
  };
  static void count(Entry& entry, const StreamNode& node, TimePoint now);

  std::map<std::pair<std::string, std::uint64_t>, Entry> entries_;  // by reporter and node
  TimePoint expired_;                                               // when old entries were last removed
};

}  // namespace penstock::scheduler
