// Decides from the shape of a graph how each node gets its state when the number of shards changes.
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
  std::string refusal = {};
};

// Sets the ReshardMode of each node. `last` belongs to the snapshot from which the run continues. The loops must be
// paused.
ReshardLimits choose_reshard_modes(SnapshotPlan& graph_plan, const PersistOptions& options, const Readiness& last);

}  // namespace penstock::detail
