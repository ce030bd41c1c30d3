// Loads the nodes of a new shard after the number of shards has changed, say from 2 to 3. The new shard has no state of
// its own yet, so the store gives it the states of both *former* shards. Each node takes its share of them, as its
// ReshardMode says (reshard_modes.hpp). Restoration (restore.hpp) calls these functions. The command that changes the
// number cannot do this work, because only the program can decode the keys.
#pragma once

#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Gives the state of a new shard the headers of the former shards' nodes, which have their names and types. So
// Restoration can match the nodes of the program with them as usual. Any other state is returned unchanged.
StoredState with_former_headers(StoredState state);

// Calls `load` for each former state that the node needs, and loads the watermarks of its inputs. Returns false if it
// needs none. Throws Error. All nodes share `own_partitions`, in which the sources note the partitions that the new
// shard reads.
bool load_from_former_shards(NodePlan& plan, const FileNodeHeader& header, const StoredState& state,
                             std::set<std::string>& own_partitions,
                             absl::FunctionRef<void(const StoredNode& former, ReshardInput& reshard_input)> load);

}  // namespace penstock::detail
