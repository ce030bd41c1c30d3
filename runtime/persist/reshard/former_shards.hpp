// Loads a new shard from the states of the former shards. Only the program can do that, because only it can decode the
// keys.
#pragma once

#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Gives the state of a new shard the headers of the former shards' nodes, so that they are matched like its own.
StoredState with_former_headers(StoredState state);

// Calls `load` for each former state that the node needs, and loads the watermarks of its inputs. Returns false if it
// needs none. Throws Error.
bool load_from_former_shards(NodePlan& plan, const FileNodeHeader& header, const StoredState& state,
                             std::set<std::string>& own_partitions,
                             absl::FunctionRef<void(const StoredNode& former, ReshardInput& reshard_input)> load);

}  // namespace penstock::detail
