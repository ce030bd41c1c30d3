// Lets persist() keep its state in PostgreSQL instead of a file, so that a copy on another machine can take over. These
// functions recognise the address of a database, find the library that talks to it, and wait as a standby until a shard
// is free. The command `penstock state` uses some of them too.
//
// They throw Error, whose text never shows an address, because that may contain a password. `subject` is the start of
// such a text.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "penstock/persist_options.hpp"
#include "runtime/monitor/watch.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// The error for an attempt to copy the state of one shard of a job that has an exchange.
inline constexpr const char* kNoCopyOfOneShard =
    "the shards of this state exchange elements, so a copy of one shard could never be used. Back all of them up "
    "together with pg_dump, or reshard the state to one shard first";

// Returns true for "postgresql://..." or "host=... dbname=...", and false for the path of a file.
bool is_server_address(const std::string& location);
// Returns the access to states in PostgreSQL. Throws unless the program links penstock::postgres.
const StateServer& state_server();
// Gives a simulation its own server. Null brings PostgreSQL back.
void replace_state_server(const StateServer* server);
// Throws unless the name is UTF-8, and has at most 200 bytes and no null byte. `what` begins the message.
void check_state_name(const std::string& what, const std::string& name);
// Refuses the nodes that another machine could not continue.
void check_can_move(const std::string& subject, const SnapshotPlan& graph_plan, const PersistOptions& options);
// Blocks until this copy has a shard, and returns its store. It waits for the shard `fixed` if that is set, and
// otherwise for any free one. `mark` shows the standby in reports. A signal exits the process.
std::unique_ptr<StateStore> wait_for_state(const std::string& subject, const std::string& address,
                                           const PersistOptions& options, const std::optional<Shard>& fixed,
                                           const SnapshotPlan& graph_plan, StandbyMark& mark);

}  // namespace penstock::detail
