// Several copies of a program can share one state in PostgreSQL. This file finds out which copies run its shards, and
// which ones wait as standbys. The dashboard shows that, and the log warns of a *vacant* shard, which no copy runs.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>

#include "penstock/detail/graph/graph_report.hpp"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/key_samples.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Reads the rows and locks of all shards, and remembers since when each shard is vacant. The StateLock of a copy that
// runs a shard calls it regularly. Each shard also stores a sample of its keys. The class compares these samples,
// because a key with state in several shards gets split results. The class is not thread-safe.
class CopyMembership {
 public:
  explicit CopyMembership(const detail::StateClaim& claim) : claim_(claim) {}

  // Returns whether it is time for the next take().
  bool is_due() const { return Clock::now() >= due_; }
  // Returns the present copies, and warns of shards that have been vacant for the option takeover_after of persist().
  // `own` is this copy's shard. The last call of a run, with `is_last`, also warns at once of vacant shards that have
  // no snapshot yet.
  detail::CopiesReport take(StateSession& session, std::size_t own, bool is_last = false);
  detail::KeySamples& samples() { return samples_; }

 private:
  using Clock = std::chrono::steady_clock;
  struct Vacancy {
    Clock::time_point since = Clock::now();
    bool is_told = false;
  };

  // Tracks the vacancy of a shard, and returns true at most once for each vacancy. With `is_urgent`, it does not wait
  // for takeover_after.
  bool must_warn(std::size_t shard, bool is_vacant, bool is_urgent);

  const detail::StateClaim& claim_;
  Clock::time_point due_;
  std::map<std::size_t, Vacancy> vacancies_;
  detail::KeySamples samples_;
};

}  // namespace penstock::postgres
