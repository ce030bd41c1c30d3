// Prepares the exchange() nodes of a graph for persist(). With several shards, an exchange sends each element to the
// shard that owns its key, or to shard 0 if it has no key. These elements are called *mail*, and travel through the
// state in PostgreSQL. The functions here decide which exchanges must send mail, and refuse graphs in which mail would
// give wrong results. In all of them, `subject` is the start of an error message.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "penstock/persist_options.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Activates the exchanges of a graph with several shards. Call it after the sources were divided (shards.hpp).
// `is_on_server` says that the state is in PostgreSQL. Returns a line for each problem.
std::string plan_exchanges(SnapshotPlan& graph_plan, std::size_t shards, bool is_on_server);
// Does the first half of plan_exchanges(), which changes no node. It appends the exchanges that would send mail to
// `exchanges`.
std::string find_exchanges(SnapshotPlan& graph_plan, std::vector<NodePlan*>& exchanges, bool warns);

// Throws Error if the program would drop the state of an exchange. Call it before anything is changed.
void check_exchanges_continue(const std::string& subject, const SnapshotPlan& graph_plan, const StoredState& stored,
                              const PersistOptions& options, bool starts_afresh);

// Connects the exchanges to their mail. Call it after the nodes were loaded. Throws Error.
void open_exchanges(const SnapshotPlan& graph_plan, StateStore& store, const PersistOptions& options);

}  // namespace penstock::detail
