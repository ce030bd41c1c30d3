// Writes the notices that name the partition for which a watermark or a table has been waiting, and why. Without them,
// such a stream would seem to hang.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "penstock/loop.hpp"
#include "runtime/connectors/kafka/partitions/assigned_partitions.hpp"

namespace penstock::kafka {

// Remembers since when each wait has lasted. Each wait gets one notice, and each node at most one in five minutes for
// the same cause. The class reads no clock, and is not thread-safe.
class LongWaits {
 public:
  using Waits = std::map<std::string, AssignedPartitions::Holdup>;  // by the subject of the notice

  // Takes all current waits, and returns the notices that are due.
  std::vector<std::string> look(const Waits& waits, TimePoint now);

 private:
  struct Known {
    AssignedPartitions::Holdup holdup;
    TimePoint since;
    bool is_told = false;
  };

  std::map<std::string, Known> known_;
  std::map<std::pair<std::string, AssignedPartitions::Holdup::Cause>, TimePoint> quiet_until_;
};

}  // namespace penstock::kafka
