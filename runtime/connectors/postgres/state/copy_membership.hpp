// Finds out which copies run the shards of a state, and which ones wait.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>

#include "penstock/detail/graph/graph_report.hpp"
#include "runtime/connectors/postgres/state/session.hpp"
#include "runtime/state/key_samples.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::postgres {

// Not thread-safe.
class CopyMembership {
 public:
  explicit CopyMembership(const detail::StateClaim& claim) : claim_(claim) {}

  bool is_due() const { return Clock::now() >= due_; }
  // Warns of shards that nobody has run for takeover_after. The last one of a run warns of those that nobody has ever run.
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
