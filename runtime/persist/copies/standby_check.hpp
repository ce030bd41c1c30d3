// A standby waits in persist() until the active copy fails. If it found out only then that it cannot load the state,
// for example after a change of a type, the job would stand still. So wait_for_state() (server.hpp) lets it try that
// while it waits. The standby reports that it is ready only when it could load all states.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "penstock/persist_options.hpp"
#include "runtime/monitor/watch.hpp"
#include "runtime/persist/snapshot_plan.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Tries to load each state that a standby could take over. It changes neither the state nor any output.
//
// A node can be loaded only once, so a ForkedCall loads it. Each state is checked again after a takeover, because
// another build may have converted it. The check works on another thread, so that it delays no takeover. The
// SnapshotPlan must not change meanwhile.
class StandbyCheck {
 public:
  StandbyCheck(const StateClaim& claim, const SnapshotPlan& graph_plan, const PersistOptions& options,
               StandbyMark& mark)
      : subject_(claim.subject), address_(claim.address), graph_plan_(graph_plan), options_(options), mark_(mark) {}
  ~StandbyCheck() { is_cancelled_ = true; }
  StandbyCheck(const StandbyCheck&) = delete;
  StandbyCheck& operator=(const StandbyCheck&) = delete;

  // Implements StateClaim::while_waiting, which the store calls regularly. It starts a round of checks of `states`
  // unless one is running, and returns the shards that the last round could load. `has_reached` says that this copy has
  // reached all servers that its nodes use.
  //
  // Throws Error if the names, types or settings of the nodes fit none of the states. Any other problem may be
  // temporary, so the standby then only warns, and does not become ready.
  std::vector<std::size_t> look(std::vector<StateEntry> states, bool has_reached);

 private:
  // The result of checking one state, which is valid until another copy runs that state.
  struct Finding {
    // This copy was running the state at the check.
    std::string holder;
    std::string problem = {};
    // The problem is that the names, types or settings of the nodes differ from the stored ones.
    bool is_misfit = false;
    // This many checks in a row have failed.
    unsigned failures = 0;
    // The state is checked again at this time.
    std::chrono::steady_clock::time_point due = {};
  };

  std::vector<std::size_t> check_all(const std::vector<StateEntry>& states, bool has_reached);
  void check_if_due(const StateEntry& state, Finding& finding);
  std::string problem_of(const StateEntry& state, bool& is_misfit);

  const std::string subject_;
  const std::string address_;
  const SnapshotPlan& graph_plan_;
  const PersistOptions& options_;
  StandbyMark& mark_;
  // The key is the index of the shard.
  std::map<std::size_t, Finding> findings_;
  bool is_ready_ = false;
  std::atomic<bool> is_cancelled_{false};
  // The last round could load these shards.
  std::vector<std::size_t> loaded_;
  // This must be the last member, because its destructor waits for the thread.
  std::future<std::vector<std::size_t>> running_;
};

}  // namespace penstock::detail
