// Decides which sources of a graph read only a shard.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "penstock/persist_options.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Returns the shard of the graph, or none if it takes any free one. Throws Error if shards would repeat or miss
// elements.
std::optional<Shard> divide_sources(const std::string& subject, SnapshotPlan& graph_plan, const PersistOptions& options,
                                    bool is_on_server);

// Returns a line for each reason why persist() would refuse the graph with several shards.
std::string problems_with_more_shards(SnapshotPlan graph_plan, const PersistOptions& options);
// Returns the sources that each shard reads whole, because they only fill tables.
std::set<const NodeBase*> sources_of_whole_tables(const SnapshotPlan& graph_plan);

// Throws Error if the state is that of another shard.
void check_same_shard(const std::string& subject, const Shard& shard, const StoredState& stored);

}  // namespace penstock::detail
