// The part of the scheduler's Core that keeps tasks away from the workers on which they would probably fail. A task uses
// an attempt only on a worker with the best *standing* that there is, also among the workers that may return. Any other
// worker can get it as a trial, so that a sound worker does not idle because of a suspicion. quarantine.cpp explains
// trials, and a witness is a worker on which the task has failed.
#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <string_view>

#include "proto/process_names.hpp"
#include "scheduler/core/state.hpp"

namespace penstock::scheduler {
namespace {

// A task that has failed waits this long for a better worker, which may stay busy for hours.
constexpr Duration kWaitForBetterWorker = std::chrono::seconds(2);
// After this time, one task of the lane is tried again on a witness, because the cause of its failure may have passed.
constexpr Duration kWaitForNextTrial = std::chrono::seconds(10);

// Returns how much speaks against a worker for a task. A task that has failed also suspects each worker that has just
// failed a task of its account. Broken workers are the idle ones, so they would otherwise get each other's retries
// before a suspicion begins. A trial no longer speaks against a worker that has been cleared since, except for a retry.
Standing standing_of(const std::string& worker, const WorkerHealth& health, const Preferences& wanted) {
  const Quarantine* const quarantine = health.quarantine_for(wanted.account);
  const Placement& placement = wanted.placement;
  if (quarantine != nullptr && quarantine->is_proven()) return Standing::kBroken;
  if ((quarantine != nullptr || !placement.avoided.empty()) && placement.has_failed_on(worker))
    return Standing::kAvoided;
  const bool has_just_failed = wanted.avoids_failing && health.failed_for == wanted.account;
  return quarantine != nullptr || has_just_failed ? Standing::kSuspected : Standing::kSound;
}

// A broken worker runs only one trial at a time. A trial that waits for other tasks does not count.
bool runs_a_trial(const Worker& worker) {
  bool runs = false;
  const auto is_trial = [](const Task& task) { return task.assigned()->is_trial && !task.assigned()->waits; };
  for_each_member(worker, [&](const Worker& member) { runs = runs || member.assigned.find_if(is_trial) != nullptr; });
  return runs;
}

}  // namespace

// Returns the best standing of any worker that can run the tasks now. It looks only at the few workers that may have a
// bad standing.
Standing Core::State::best_standing(const Requirement& requirement, const Preferences& wanted) const {
  // `others` counts the workers that were not looked at. If any is left at the end, it is sound.
  std::size_t others = requirement.workers();
  Standing best = Standing::kBroken;
  const auto consider = [&](const std::string& name) {
    const auto count = [&](const Worker& member) {
      if (member.family_name != name || !requirement.includes(member.pool)) return;
      best = std::min(best, standing_of(name, *member.health, wanted));
      --others;
    };
    if (const auto family = families.find(name); family != families.end()) {
      for (const Worker* const member : family->second.members) count(*member);
    } else if (const auto found = workers_by_name.find(name); found != workers_by_name.end()) {
      count(*found->second);
    }
  };
  for (const std::string& name : quarantined) consider(name);
  wanted.placement.for_each_witness([&](const std::string& name) {
    if (!quarantined.contains(name)) consider(name);
  });
  // `failing` has the workers whose last task has failed. If more workers than these are left, one is sound anyway.
  if (wanted.avoids_failing && others <= failing.size() + own_processes) {
    for (const std::string& name : failing) {
      if (!quarantined.contains(name) && !wanted.placement.has_failed_on(name)) consider(name);
    }
  }
  return others > 0 ? Standing::kSound : best;
}

// Returns the best standing of any worker that may soon be able to run the tasks.
Standing Core::State::best_awaited_standing(const Requirement& requirement, const Preferences& wanted) const {
  if (awaits_workers_until) return Standing::kSound;
  static const WorkerHealth kNoFailures;
  Standing best = Standing::kBroken;
  const auto consider = [&](const std::string& name) {
    const auto record = health.find(name);
    best = std::min(best, standing_of(name, record != health.end() ? record->second : kNoFailures, wanted));
  };
  for (const auto& [name, worker] : awaited) {
    if (meets(worker.kit, requirement.kit)) consider(proto_processes::parts_of(name).worker);
    if (best == Standing::kSound) return best;
  }
  if (requirement.kit.tenant.empty()) return best;
  for (const auto& [name, family] : families) {
    if (family.awaits_first_process(requirement.kit.tenant)) consider(name);
    if (best == Standing::kSound) break;
  }
  return best;
}

// Returns whether a sound worker other than this one can run the lane's tasks, now or soon.
bool Core::State::has_other_sound_worker(const Lane& lane, const std::string& worker) const {
  const Placement elsewhere{{worker}};
  const Preferences wanted{elsewhere, lane.account.client};
  return best_standing(*lane.requirement, wanted) == Standing::kSound ||
         best_awaited_standing(*lane.requirement, wanted) == Standing::kSound;
}

// Returns whether the lane's first task may go to the worker as usual, only as a trial, or not at all.
Suitability Core::State::suitability(const Lane& lane, const Worker& worker) const {
  const Placement& placement = lane.placement;
  if (worker.health->quarantines.empty() && placement.avoided.empty()) return Suitability::kSuitable;
  const Preferences wanted{placement, lane.account.client,
                           !placement.avoided.empty() && failing.size() <= kMostFailing};
  const Standing standing = standing_of(worker.family_name, *worker.health, wanted);
  if (standing == Standing::kSound || !placement.pinned_to.empty()) return Suitability::kSuitable;
  const bool blames_input = lane.patience == Lane::Patience::kBlamesInput && standing != Standing::kBroken;
  if (blames_input || standing <= best_standing(*lane.requirement, wanted)) {
    if (standing <= best_awaited_standing(*lane.requirement, wanted)) return Suitability::kSuitable;
    has_held_back = true;
  }
  // A better worker exists or may return. A trial needs an idle thread, so that it never delays other tasks.
  bool takes_trial = lane.is_trial_due;
  if (standing == Standing::kBroken) {
    takes_trial = worker.health->quarantine_for(wanted.account)->state == Quarantine::State::kOnTrial &&
                  !placement.has_failed_on(worker.family_name) && !runs_a_trial(worker);
  } else if (!placement.has_tried(worker.family_name) && placement.tried.size() < 2) {
    takes_trial = takes_trial || standing == Standing::kSuspected || lane.patience != Lane::Patience::kWaits;
  }
  return takes_trial && worker.credit == Credit::kIdle ? Suitability::kTrial : Suitability::kUnsuitable;
}

// A worker whose quarantine has ended with another function has not shown that it can run this one.
bool Core::State::is_trial(const Task& task, const Worker& worker) const {
  if (task.is_pinned()) return false;
  return suitability(*task.lane, worker) == Suitability::kTrial ||
         (worker.health->proven_streak(task.plan->function) != nullptr &&
          !task.lane->placement.has_failed_on(worker.family_name) &&
          has_other_sound_worker(*task.lane, worker.family_name));
}

// Returns for each account the workers that are sound for it, and have one of its tasks on a thread.
Core::State::WorkersOfAccounts Core::State::sound_workers_in_use() const {
  WorkersOfAccounts accounts;
  workers.for_each([&](const Worker& worker) {
    PresumedRunning is_running(worker);
    for (const Task* task = worker.assigned.front(); task != nullptr; task = TaskList::next(*task)) {
      const ClientId account = task->lane->account.client;
      if (is_running(*task) && !task->assigned()->is_trial && worker.health->quarantine_for(account) == nullptr)
        accounts[account].insert(worker.family_name);
    }
  });
  return accounts;
}

bool Core::State::has_failed_at_several_sites(const Placement& placement) const {
  std::set<std::string_view> sites;
  placement.for_each_witness([&](const std::string& name) {
    const auto record = health.find(name);
    sites.insert(record != health.end() ? record->second.site : name);
  });
  return sites.size() > 1;
}

// Ends the wait of tasks that have failed, and that no better worker has taken. They first get trials on the others.
// Their next failure counts if two of three reasons speak for it:
//
// - The task has failed at several sites (health.hpp), so its input is the likelier cause.
// - It is the first attempt. A retry can then still go to a better worker.
// - The account has no task on a better worker. Otherwise it must wait for that task anyway, whose thread is then free.
void Core::State::review_failed_tasks() {
  std::optional<WorkersOfAccounts> running;
  for_each_waiting_lane([&](Lane& lane) {
    const Placement& placement = lane.placement;
    if (!placement.has_failed()) return;
    placement.for_each_witness([&](const std::string& name) { prolong_quarantine(name, lane.account.client); });
    if (now - lane.served >= kWaitForNextTrial) lane.is_trial_due = true;
    if (now - lane.served < kWaitForBetterWorker && lane.patience == Lane::Patience::kWaits) return;
    if (!running) running = sound_workers_in_use();
    const auto is_witness = [&](const std::string& name) { return placement.has_failed_on(name); };
    const int reasons = (has_failed_at_several_sites(placement) ? 1 : 0) + (placement.avoided.empty() ? 1 : 0) +
                        (std::ranges::all_of((*running)[lane.account.client], is_witness) ? 1 : 0);
    lane.patience = reasons >= 2 ? Lane::Patience::kBlamesInput : Lane::Patience::kTakesTrials;
  });
}

// Notes that a worker which has left its pool may come back within this time.
void Core::State::await_worker(const std::string& name, Kit kit, TimePoint until) {
  if (awaited.size() >= options.max_workers && !awaited.contains(name)) awaited.erase(awaited.begin());
  awaited.insert_or_assign(name, AwaitedWorker{std::move(kit), until});
}

}  // namespace penstock::scheduler
