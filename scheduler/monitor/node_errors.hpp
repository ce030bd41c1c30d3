// The dashboard's page of errors also lists the nodes that fail in clients. But clients report only the total number of
// failures of each node. This file turns these totals into the number of recent errors: if a total rises from 40 to 43,
// three errors are new. The monitor (streams.hpp) gives it each report.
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

// Counts the errors of each node within the last kRecentErrors. An entry stays for that time after its last report,
// even if the stream has ended. Its key is the reporter, an id that a client keeps on all of its connections. So no
// error counts twice after a reconnect.
class NodeErrors {
 public:
  // The errors of further nodes are shown only on the page of their stream.
  static constexpr std::size_t kMostNodesWithErrors = 5000;

  // Takes the totals of a stream. If `reporter` is empty, the connection identifies the client instead.
  void report(const StreamSnapshot& stream, const std::string& reporter, TimePoint now);

  // Returns the nodes with errors. The node with the newest error comes first.
  std::vector<NodeErrorSnapshot> snapshot(TimePoint now) const;

 private:
  // The number of errors in a short period that begins at the time `at`.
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
