// Watches over the journals of durable sources, so that no change of a program drops confirmed messages unnoticed.
#pragma once

#include <string>

#include "penstock/persist_options.hpp"
#include "runtime/persist/snapshot.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/persist/state_file.hpp"

namespace penstock::detail {

// Throws Error if a journal has messages, but no source will emit them and `forget` does not name it. It changes no
// file.
void check_journals(const std::string& subject, const std::string& state_file, const SnapshotPlan& graph_plan,
                    const StoredState& stored, const PersistOptions& options);

// Removes the journals that the first snapshot does not name. Call it when that snapshot is in the file.
void remove_unused_journals(const std::string& state_file, const Snapshot& first);

bool has_journal_messages(const std::string& state_file);

// Logs one warning if network sources lack the option durable.
void warn_of_sources_without_journal(const SnapshotPlan& graph_plan);

}  // namespace penstock::detail
