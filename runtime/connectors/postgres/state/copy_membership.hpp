// Finds out which copies of a program run the shards of a state, and which ones wait as standbys. The dashboard shows
// that, and the log warns of a shard that nobody runs.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>

#include "penstock/detail/graph/graph_report.hpp"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/key_samples.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Reads the rows and locks of all shards for the copy that holds one of them, and remembers since when each shard is
// vacant. It also compares the shards' samples of keys, to find a key that occurs in several shards. The class is not
// thread-safe.
class CopyMembership {
 public:
  explicit CopyMembership(const detail::StateClaim& claim) : claim_(claim) {}

  bool is_due() const { return Clock::now() >= due_; }
  // Returns the present copies, and warns of shards that nobody has run for takeover_after. `own` is this copy's shard.
  // The last call of a run, with `is_last`, also warns of vacant shards that have no snapshot yet.
  detail::CopiesReport take(StateSession& session, std::size_t own, bool is_last = false);
  detail::KeySamples& samples() { return samples_; }

 private:
  using Clock = std::chrono::steady_clock;
  struct Vacancy {
    Clock::time_point since = Clock::now();
    bool is_told = false;
  };

  bool must_warn(std::size_t shard, bool is_vacant, bool is_urgent);

  const detail::StateClaim& claim_;
  Clock::time_point due_;
  std::map<std::size_t, Vacancy> vacancies_;
  detail::KeySamples samples_;
};

}  // namespace penstock::postgres
