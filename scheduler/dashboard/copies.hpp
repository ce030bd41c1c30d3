// Streams that have their state in PostgreSQL, each with all of its shards and standbys.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// It points into a Snapshot.
struct CopyGroup {
  std::size_t vacant_shards() const;

  const CopiesReport* view = nullptr;
  std::vector<const StreamSnapshot*> streams;  // for each shard; null unless its copy reports to this dashboard
};

// Sorted by name.
std::vector<CopyGroup> copy_groups(const Snapshot& snapshot);

// [{"name": "billing", "standbys": ["host:pid"], "problem": ..,      problem: names the shards that no copy runs, or null
//   "split_keys": ..,                                                a warning about keys in two shards, or null
//   "shards": [{"holder": "host:pid", "previous": .., "takeover": ..,             each may be null
//               "mail": {"incoming": .., "outgoing": .., "awaited": ..},          only with an exchange; bytes, and a shard or null
//               "stream": {"row": .., "in": .., "words": .., "is_held_up": ..}}]}]
nlohmann::json copies_json(const Snapshot& snapshot);

}  // namespace penstock::scheduler
