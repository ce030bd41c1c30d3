// Implements the command `penstock state reshard`, which changes the number of shards of a state in PostgreSQL. The
// command files a request, and the copies of the program pause their sources (they *drain*). When no elements are in
// flight, new shards replace the *former* ones and continue from their snapshots. Each of these two sets of shards is a
// *generation*. runtime/state/reshard/readiness.hpp explains when the replacement is safe.
//
//   running --request--> draining --all at rest--> replaced --each new shard has a snapshot--> running
//
// Each step is one transaction, and each copy of the program tries the next one. So nothing depends on the command
// `penstock state reshard`, or on any one copy. The rows of the former shards stay until the last step, with negative
// numbers, and never change.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Each shard stores a Readiness with its snapshot, which says whether new shards could continue from that snapshot. It
// shares the column key_sample of penstock_states with the samples of keys, and this text separates the two.
inline constexpr const char* kBeforeReadiness = "reshard: ";

// Counts the present and the former shards of a state, which tells how far a reshard has come.
struct Generations {
  // Returns whether the former shards can come back, because no new one has a snapshot.
  bool can_go_back() const { return former > 0 && unsaved == shards; }

  std::size_t shards = 0;
  std::size_t former = 0;
  std::size_t unsaved = 0;  // shards without a snapshot
  std::size_t wanted = 0;   // the number that a pending request asks for, or 0
};

Generations generations_of(StateSession& session, const std::string& name);
detail::Readiness readiness_of_state(StateSession& session, std::uint64_t id);
// Returns the states of the former shards. The result is empty unless the number of shards has just changed. Call it
// within a transaction.
std::vector<std::shared_ptr<const detail::StoredState>> read_former_shards(StateSession& session,
                                                                           const std::string& name);
// Takes the next step of a reshard if it is due, without waiting for a lock. Returns the counts from before that step.
Generations advance_generations(StateSession& session, const std::string& name);

// Implements StateServer::reshard().
detail::ReshardResult run_reshard(const std::string& address, const detail::ReshardRequest& request);

}  // namespace penstock::postgres
