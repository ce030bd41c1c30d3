// Replaces the shards of a state by another number of them. See runtime/state/reshard/readiness.hpp.
//
//   running --request--> draining --all at rest--> replaced --each new shard has a snapshot--> running
//
// Each step is one transaction, and each copy tries the next one. So nothing depends on the command, or on any one copy. The rows
// of the former shards stay until the last step, with negative numbers, and never change.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// In the column key_sample, this comes between the samples and the Readiness.
inline constexpr const char* kBeforeReadiness = "reshard: ";

struct Generations {
  // Whether the former shards can come back, because no new one has a snapshot.
  bool can_go_back() const { return former > 0 && unsaved == shards; }

  std::size_t shards = 0;
  std::size_t former = 0;
  std::size_t unsaved = 0;  // shards without a snapshot
  std::size_t wanted = 0;   // by a request
};

Generations generations_of(StateSession& session, const std::string& name);
detail::Readiness readiness_of_state(StateSession& session, std::uint64_t id);
// Call it within a transaction. It is empty unless the number of shards has just changed.
std::vector<std::shared_ptr<const detail::StoredState>> read_former_shards(StateSession& session,
                                                                           const std::string& name);
// Takes the next step if it is due, without waiting for a lock. Returns the state before that.
Generations advance_generations(StateSession& session, const std::string& name);

// See StateServer::reshard().
detail::ReshardResult run_reshard(const std::string& address, const detail::ReshardRequest& request);

}  // namespace penstock::postgres
