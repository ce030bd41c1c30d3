// Several copies of a program can share one state in PostgreSQL. Each runs a shard or waits as a standby, and reports
// its own stream. This file groups these streams by the name of their state. So the dashboard and the metrics can show
// the whole job, including the shards that no copy runs.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// All copies that share one state. It points into a Snapshot, which must outlive it. `view` is the most recent report
// about the shards, and is never null.
struct CopyGroup {
  // Returns the number of shards that no copy runs.
  std::size_t vacant_shards() const;

  const CopiesReport* view = nullptr;
  // There is an entry for each shard. It is null unless the copy of that shard reports to this dashboard.
  std::vector<const StreamSnapshot*> streams;
};

// Returns the groups, sorted by the name of their state.
std::vector<CopyGroup> copy_groups(const Snapshot& snapshot);

// Returns the groups in this form:
//
// [{"name": "billing", "standbys": ["host:pid"], "problem": ..,
//   "split_keys": ..,
//   "shards": [{"holder": "host:pid", "previous": .., "takeover": ..,
//               "mail": {"incoming": .., "outgoing": .., "awaited": ..},
//               "stream": {"row": .., "in": .., "words": .., "is_held_up": ..}}]}]
//
// "problem" names the shards that no copy runs, and "split_keys" warns of keys in two shards. Both may be null, and so
// may "holder", "previous" and "takeover". Only a stream with an exchange has "mail". It counts bytes, and "awaited" is
// a shard or null.
nlohmann::json copies_json(const Snapshot& snapshot);

}  // namespace penstock::scheduler
