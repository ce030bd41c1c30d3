// Decides how each node would get its state if the number of shards changed. For example, a node after exchange(key)
// can divide its rows by key, and each new shard can copy a table that all shards read whole. A sink that writes one
// file cannot move, so it forbids the change. persist() stores these decisions with the snapshots, because the command
// `penstock state reshard` does not know the graph.
#pragma once

#include <cstddef>
#include <string>

#include "penstock/persist_options.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// The limits that a graph sets for a reshard. They become FileHeader::most_shards and FileHeader::refusal_to_reshard.
struct ReshardLimits {
  std::size_t most_shards = 0;
  // This has a line for each reason against a reshard, and is empty if there is none.
  std::string refusal = {};
};

// Sets the ReshardMode of each node. `last` says whether the snapshot from which this run continues could be resharded.
// The loops must be paused.
ReshardLimits choose_reshard_modes(SnapshotPlan& graph_plan, const PersistOptions& options, const Readiness& last);

}  // namespace penstock::detail
