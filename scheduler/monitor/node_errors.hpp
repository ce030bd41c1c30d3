// Collects the errors of the nodes that run in clients, for the dashboard's page of errors.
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

// Counts the recent errors of each node, from the totals in the reports. An entry stays for kRecentErrors after its
// last report, even if the stream has ended. Its key is the reporter and not the connection, so no error counts twice
// after a reconnect.
class NodeErrors {
 public:
  // The errors of further nodes are shown only on the page of their stream.
  static constexpr std::size_t kMostNodesWithErrors = 5000;

  // Takes the totals of a stream. `reporter` identifies its client, as in GraphReport.
  void report(const StreamSnapshot& stream, const std::string& reporter, TimePoint now);

  // Returns the nodes with errors. The node with the newest error comes first.
  std::vector<NodeErrorSnapshot> snapshot(TimePoint now) const;

 private:
  struct Step {
    TimePoint at;
    std::uint64_t errors = 0;
  };
  struct Entry {
    NodeErrorSnapshot shown;
    std::deque<Step> steps;  // The steps cover the last kRecentErrors, and the oldest comes first.
    TimePoint reported;
  };
  static void count(Entry& entry, const StreamNode& node, TimePoint now);

  // The key is the reporter and the id of the node.
  std::map<std::pair<std::string, std::uint64_t>, Entry> entries_;
  TimePoint expired_;  // Old entries were last removed at this time.
};

}  // namespace penstock::scheduler
