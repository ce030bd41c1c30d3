// Lets a standby test in the background whether it could load the saved states, so that a takeover does not fail.
#include "runtime/persist/copies/standby_check.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/persist/copies/forked_call.hpp"
#include "runtime/persist/copies/server.hpp"
#include "runtime/persist/file_roles.hpp"
#include "runtime/persist/loop_pause.hpp"
#include "runtime/persist/restore.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {
namespace {

// Whether the child may load this node as a test. It skips three kinds of node. The saves() of a program's own node or
// source may roll something back that the active copy still uses. A node with local files may miss them, because the
// active copy removes those of old snapshots. And the encoded elements of a distributed stream need the client, whose
// threads a child lacks. "N8penstock" begins the mangled name of each class in the namespace penstock.
bool may_try_to_load(const NodePlan& plan) {
  const NodeBase& node = *plan.node;
  const NodeState& state = plan.state;
  const auto is_encoded = [](const StateSlot& slot) { return slot.encoded != nullptr; };
  return std::string_view(typeid(node).name()).starts_with("N8penstock") &&
         (!plan.inlets.empty() || state.spec.health_probe || !state.spec.files.empty()) &&
         state.spec.local_files.empty() && std::ranges::none_of(state.slots, is_encoded) &&
         std::ranges::none_of(plan.recorded.slots, is_encoded);
}

}  // namespace

std::vector<std::size_t> StandbyCheck::look(std::vector<StateEntry> states, bool has_reached) {
  if (running_.valid()) {
    if (running_.wait_for(Duration::zero()) != std::future_status::ready) return loaded_;
    loaded_ = running_.get();
  }
  if (!states.empty())
    running_ = std::async(std::launch::async, &StandbyCheck::check_all, this, std::move(states), has_reached);
  return loaded_;
}

// Does one round of checks, and returns the shards that it could load. If these are all, it marks the standby as ready.
std::vector<std::size_t> StandbyCheck::check_all(const std::vector<StateEntry>& states, bool has_reached) {
  std::vector<std::size_t> loaded;
  std::size_t misfits = 0;
  for (const StateEntry& state : states) {
    // A state with the number 0 has no snapshot yet.
    if (state.number == 0 || is_cancelled_) continue;
    Finding& finding = findings_[state.shard.index];
    check_if_due(state, finding);
    if (finding.problem.empty()) loaded.push_back(state.shard.index);
    if (finding.is_misfit && ++misfits == states.size()) throw Error(finding.problem);
  }
  if (loaded.size() < states.size() || !has_reached || std::exchange(is_ready_, true)) return loaded;
  mark_.set_ready();
  log(LogLevel::kInfo, "persist", "this standby has checked the state, and is ready");
  return loaded;
}

// Repeats a failed check after pauses that double, and warns at the second failure. One failure proves little, because
// the active copy continues, and its input files may be rotated.
void StandbyCheck::check_if_due(const StateEntry& state, Finding& finding) {
  using Clock = std::chrono::steady_clock;
  constexpr unsigned kMostDoublings = 6;
  if (finding.holder != state.holder) finding = {state.holder};
  if (Clock::now() < finding.due) return;
  finding.problem = problem_of(state, finding.is_misfit);
  if (finding.problem.empty()) {
    finding.due = Clock::time_point::max();
    return;
  }
  finding.due = Clock::now() + std::chrono::seconds(1U << std::min(finding.failures, kMostDoublings));
  if (++finding.failures != 2 || is_cancelled_) return;
  const std::string shard =
      state.shard.count > 1 ? "shard " + std::to_string(std::size_t{state.shard.index}) + " of " : "";
  log(LogLevel::kWarning, "persist",
      "this standby cannot load the state of " + shard + "'" + state.name +
          "', so a takeover would fail: " + finding.problem);
}

// Returns why the state cannot be loaded, or an empty text. The nodes get a lease that is already lost, so that they
// have no right to publish output.
std::string StandbyCheck::problem_of(const StateEntry& state, bool& is_misfit) try {
  is_misfit = false;
  StoredState stored = state_server().peek(address_, state, [this] { return is_cancelled_.load(); });
  const auto lease = std::make_shared<Lease>();
  lease->lose("this instance is a standby");
  SnapshotPlan graph_plan = graph_plan_;
  for (NodePlan& plan : graph_plan.nodes) {
    plan.state.context.shard = state.shard;
    plan.state.context.lease = lease;
  }
  match_spellings(graph_plan, stored);
  // The constructor only compares names, types and settings. It changes no node, so it can run in this process.
  std::optional<Restoration> restoration;
  try {
    restoration.emplace(subject_, graph_plan, options_, std::move(stored));
  } catch (const Error& error) {
    is_misfit = true;
    return error.what() + (". This instance is a standby of " + state.holder +
                           ". If that runs another job, choose another .name than '" + state.name + "'");
  }
  // The loops pause during the fork, so that the child gets no node in the middle of a change.
  std::optional<LoopPause> pause(std::in_place, graph_plan.nodes.front().node->graph()->nodes());
  ForkedCall trial([&restoration] { restoration->load(may_try_to_load); });
  pause.reset();
  return trial.problem(is_cancelled_);
} catch (const std::exception& error) {
  return error.what();
}

}  // namespace penstock::detail
