// Finds out while a standby waits whether it could continue from the state. It changes neither the state nor any output.
//
// A node can be loaded only once, so a ForkedCall loads it. Each state is checked again after a takeover, because another build may
// have converted it.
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

// It works on another thread, so that it delays no takeover. The survey must not change meanwhile.
class StandbyCheck {
 public:
  StandbyCheck(const StateClaim& claim, const SnapshotPlan& graph_plan, const PersistOptions& options,
               StandbyMark& mark)
      : subject_(claim.subject), address_(claim.address), graph_plan_(graph_plan), options_(options), mark_(mark) {}
  ~StandbyCheck() { is_cancelled_ = true; }
  StandbyCheck(const StandbyCheck&) = delete;
  StandbyCheck& operator=(const StandbyCheck&) = delete;

  // See StateClaim::while_waiting. Throws Error if the names, types or settings of the nodes fit none of the states. Any other
  // problem may pass, so the standby then only warns, and does not become ready.
  std::vector<std::size_t> look(std::vector<StateEntry> states, bool has_reached);

 private:
  struct Finding {
    std::string holder;
    std::string problem = {};
    bool is_misfit = false;
    unsigned failures = 0;  // in a row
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
  std::map<std::size_t, Finding> findings_;  // by shard
  bool is_ready_ = false;
  std::atomic<bool> is_cancelled_{false};
  std::vector<std::size_t> loaded_;                // the result of the last round
  std::future<std::vector<std::size_t>> running_;  // the last member, because its destructor waits for the thread
};

}  // namespace penstock::detail
