// Tells the scheduler what the distributed streams of this program do, for the dashboard.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "cluster.pb.h"
#include "penstock/detail/graph.hpp"
#include "penstock/detail/mutex.hpp"
#include "proto/random.hpp"

namespace penstock::client {

// Thread-safe.
class StreamReports {
 public:
  // Measures the graph from now on.
  void watch(const detail::Shared<detail::Graph>& graph);
  // Learns what the scheduler of a new connection can show.
  void connected(const std::string& address, const v1::Welcome& welcome);
  // Makes the next reports.
  void renew();
  // Adds the reports to a message, unless they were sent.
  void add_to(v1::ClientBatch& batch);

 private:
  const std::string reporter_ = proto_random::letters(12);  // as in StreamReport
  detail::Mutex mutex_;
  std::vector<detail::Shared<detail::Graph>> graphs_ PENSTOCK_GUARDED_BY(mutex_);
  v1::StreamReports reports_ PENSTOCK_GUARDED_BY(mutex_);
  bool had_streams_ PENSTOCK_GUARDED_BY(mutex_) = false;  // in the last reports
  bool shows_many_ PENSTOCK_GUARDED_BY(mutex_) = true;
  std::string upgrade_ PENSTOCK_GUARDED_BY(mutex_);  // logged once, when the scheduler cannot show all streams
  std::atomic<bool> ready_{false};                   // there are reports to send
};

}  // namespace penstock::client
