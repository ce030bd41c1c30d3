// Finds the store for a state in PostgreSQL, and waits for it as a standby.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "penstock/persist_options.hpp"
#include "runtime/monitor/watch.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

inline constexpr const char* kNoCopyOfOneShard =
    "the shards of this state exchange elements, so a copy of one shard could never be used. Back all of them up "
    "together with pg_dump, or reshard the state to one shard first";

// All of these throw Error, which never shows an address.

// Returns false for the path of a file. This function and the others throw Error, whose text never shows an address.
bool is_server_address(const std::string& location);
const StateServer& state_server();
// Gives a simulation its own server. Null brings PostgreSQL back.
void replace_state_server(const StateServer* server);
void check_state_name(const std::string& what, const std::string& name);
// Refuses the nodes that another machine could not continue.
void check_can_move(const std::string& subject, const SnapshotPlan& graph_plan, const PersistOptions& options);
// Blocks until this copy has a shard. It takes any free one, unless one is fixed. A signal exits the process.
std::unique_ptr<StateStore> wait_for_state(const std::string& subject, const std::string& address,
                                           const PersistOptions& options, const std::optional<Shard>& fixed,
                                           const SnapshotPlan& graph_plan, StandbyMark& mark);

}  // namespace penstock::detail
