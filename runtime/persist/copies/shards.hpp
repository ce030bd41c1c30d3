// Divides the input of a job among its shards, for persist(). Each source must either read only the share of its shard,
// or be meant to be read whole by all shards, like the table of a look_up(). Any other source would make each shard
// repeat the same results, so the graph is refused. `subject` is the start of an error message.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "penstock/persist_options.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Marks the sources that read a share, and plans the exchanges. Returns the shard that the options of the sources name,
// or shard 0 of 1 for an undivided job. Returns no value if the copy may take any free shard. `is_on_server` says that
// the state is in PostgreSQL. Throws Error if shards would repeat or miss elements.
std::optional<Shard> divide_sources(const std::string& subject, SnapshotPlan& graph_plan, const PersistOptions& options,
                                    bool is_on_server);

// Returns a line for each reason why persist() would refuse the graph with several shards.
std::string problems_with_more_shards(SnapshotPlan graph_plan, const PersistOptions& options);
// Returns the sources that each shard reads whole, because they only fill tables.
std::set<const NodeBase*> sources_of_whole_tables(const SnapshotPlan& graph_plan);

// Throws Error if the state is that of another shard.
void check_same_shard(const std::string& subject, const Shard& shard, const StoredState& stored);

}  // namespace penstock::detail
