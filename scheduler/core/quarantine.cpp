// The part of the scheduler's Core that tells a broken worker from bad inputs. health.hpp has the records, and the states
// of a quarantine. Each function below makes one kind of transition.
//
// A worker that fails at once is always idle, so it would fail all tasks before any other worker has finished one. That
// is why a few failures in a row suffice for a suspicion. But the inputs may be at fault, so a suspected worker keeps
// working, and only its failures do not count. The next run of such a task decides: if it succeeds on another worker,
// the first one is broken, and if it fails there too, the suspicion ends without a message.
//
// A worker and its own processes run on one machine, so they have one record, under the name of the worker.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {
namespace {

using Trust = Quarantine::State;

// The pause between trials doubles up to this limit.
constexpr Duration kLongestTrialPause = std::chrono::seconds(30);

// A trial that hangs until its timeout holds up a stream. So the pause before a trial is at least this multiple of the
// time of the failed run.
constexpr int kPauseForRunTime = 10;

// After this time without a failure, earlier false alarms no longer count, and a suspicion ends.
constexpr Duration kToleranceMemory = std::chrono::seconds(5);

// After this time, the failures of a worker that has not come back are forgotten.
constexpr Duration kHealthMemory = std::chrono::minutes(10);

constexpr std::size_t kMostStreaks = 100;  // The record of one worker has at most this many streaks.
constexpr std::size_t kLongestStreakError = 200;

// Returns the function's streak, and adds it if it is missing. A full record evicts the streak with the fewest
// failures.
FailureStreak& streak_of(WorkerHealth& health, const FunctionId& function) {
  if (health.streaks.size() >= kMostStreaks && !health.streaks.contains(function)) {
    health.streaks.erase(
        std::ranges::min_element(health.streaks, {}, [](const auto& one) { return one.second.failures; }));
  }
  return health.streaks[function];
}

// Makes the worker broken for this account, until the next trial. The other accounts need not wait for that, because the
// fault may concern only one function.
void mark_broken(WorkerHealth& record, ClientId account, const FunctionId& function, TimePoint next_trial) {
  std::erase_if(record.quarantines, [](const auto& each) { return each.second.state == Trust::kSuspected; });
  record.quarantines.insert_or_assign(account, Quarantine{Trust::kBroken, function, next_trial});
  record.quarantines.try_emplace(WorkerHealth::kOtherAccounts, Quarantine{Trust::kOnTrial, function, {}})
      .first->second.until = next_trial + kHealthMemory;
}

}  // namespace

// Counts a failure, and begins a suspicion if the streak is long enough and another worker can take over. A task that
// is pinned to its worker does not count, because it cannot be compared with other workers.
void Core::State::note_failure_on(const std::string& worker, const Task& task, bool is_trial, std::string_view error) {
  if (task.is_pinned() || (health.size() >= 2 * options.max_workers && !health.contains(worker))) return;
  const FunctionId& function = task.plan->function;
  const ClientId account = task.lane->account.client;
  WorkerHealth& record = health[worker];
  // A failure that counts shows that the input is at fault for the earlier ones too, unless one machine had them all.
  task.lane->placement.for_each_witness([&](const std::string& name) {
    if (!is_trial && quarantined.contains(name) && (name == worker || health.at(name).site != record.site))
      acquit(name, account);
  });
  // First update the streak. Setting `needs_dispatch` makes the core look again for tasks that can start.
  record.seen = now;
  FailureStreak& streak = streak_of(record, function);
  const bool is_other_job = std::exchange(streak.account, account) != account;
  if (now - std::exchange(streak.last_failure, now) > kToleranceMemory || is_other_job)
    streak.tolerance = kSuspiciousFailures;
  if (std::exchange(record.failed_for, account) != account) needs_dispatch = true;
  failing.insert(worker);
  if (const Assigned* const run = task.assigned()) {
    streak.trial_pause = std::clamp(kPauseForRunTime * (now - run->since), streak.trial_pause, kHealthMemory);
  }
  ++streak.failures;
  streak.error = shortened(error, kLongestStreakError);
  // Then decide. In kBroken, the task was sent before the pause began, or no other worker can run it.
  const Quarantine* const quarantine = record.quarantine_for(account);
  if (quarantine != nullptr && quarantine->state == Trust::kBroken) return;
  if (quarantine != nullptr && quarantine->state == Trust::kOnTrial) {
    streak.trial_pause = std::max(streak.trial_pause, std::min(2 * streak.trial_pause, kLongestTrialPause));
    mark_broken(record, account, FunctionId(quarantine->function), now + streak.trial_pause);
  } else if (quarantine == nullptr && streak.failures < streak.tolerance && !streak.is_proven()) {
    return;
  } else if (streak.is_proven()) {
    mark_broken(record, account, function, now + streak.trial_pause);
  } else if (quarantine != nullptr || has_other_sound_worker(*task.lane, worker)) {
    record.quarantines.insert_or_assign(account, Quarantine{Trust::kSuspected, function, now + kToleranceMemory});
    if (quarantine != nullptr) return;
  } else {
    // No sound worker is left, so the function is the likelier cause.
    for (const std::string& name : std::vector(quarantined.begin(), quarantined.end())) acquit(name, account);
  }
  note_quarantines(worker);
}

// Ends the worker's streak, and the quarantines that the success disproves. The success also counts as a proof against
// the workers on which this task has failed before.
void Core::State::note_success_on(Worker& worker, const Task& task) {
  // A plan without modules only stores a value, which a broken worker can do too.
  if (task.is_pinned() || task.plan->modules.empty()) return;
  const FunctionId& function = task.plan->function;
  const ClientId account = task.lane->account.client;
  WorkerHealth& record = *worker.health;
  // `fails_here_too` says that the function has failed on this worker at some time. `has_just_recovered` says that its
  // last run here has failed.
  const auto own = record.streaks.find(function);
  const bool fails_here_too = own != record.streaks.end();
  const bool has_just_recovered = fails_here_too && own->second.failures > 0;
  if (fails_here_too && own->second.is_reported) {
    log(Log::Level::kWarning,
        "worker " + in_quotes(worker.family_name) + " runs " + in_quotes(function.label) + " again");
  }
  if (fails_here_too) {
    own->second.end();
    own->second.has_succeeded = true;
  }
  if (std::exchange(record.failed_for, {}) != ClientId{}) {
    failing.erase(worker.family_name);
    needs_dispatch = true;
  }
  if (!record.quarantines.empty()) {
    const Quarantine* const quarantine = record.quarantine_for(account);
    if (quarantine != nullptr && quarantine->state == Trust::kOnTrial)
      record.quarantines.insert_or_assign(account,
                                          Quarantine{Trust::kSpared, quarantine->function, now + kHealthMemory});
    // Another function does not end a suspicion, because a stream may alternate between one that works here and one
    // that does not.
    if (quarantine != nullptr && quarantine->state == Trust::kSuspected && quarantine->function == function &&
        task.assigned()->is_trial)
      acquit(worker.family_name, account);
    if (std::erase_if(record.quarantines, [&](const auto& each) { return each.second.function == function; }) > 0 ||
        quarantine != nullptr)
      note_quarantines(worker.family_name);
  }
  if (!failing.empty() && failing.size() <= kMostFailing) renew_doubts(function);
  // A retry proves nothing if the function fails now and then on all workers, and neither does a trial during an
  // outage.
  const Placement& placement = task.lane->placement;
  if (has_just_recovered || (fails_here_too && placement.tried.empty())) return;
  placement.for_each_witness([&](const std::string& name) {
    if (name != worker.family_name) add_proof(name, task);
  });
}

// The function can succeed, so earlier false alarms no longer excuse the workers on which it has only failed.
void Core::State::renew_doubts(const FunctionId& function) {
  for (const std::string& name : failing) {
    auto& streaks = health.at(name).streaks;
    const auto streak = streaks.find(function);
    if (streak != streaks.end() && !streak->second.has_succeeded) streak->second.tolerance = kSuspiciousFailures;
  }
}

// Notes that the task has failed on `worker`, and has then succeeded on another one.
void Core::State::add_proof(const std::string& worker, const Task& task) {
  const FunctionId& function = task.plan->function;
  const ClientId account = task.lane->account.client;
  const auto record = health.find(worker);
  if (record == health.end()) return;
  const auto found = record->second.streaks.find(function);
  if (found == record->second.streaks.end() || found->second.failures == 0) return;
  FailureStreak& streak = found->second;
  // A failed trial suffices as proof by itself if the worker was suspected already.
  const Quarantine* const quarantine = record->second.quarantine_for(account);
  streak.proofs += quarantine != nullptr && task.lane->placement.has_tried(worker) ? kSuspiciousFailures : 1;
  if (!streak.is_proven()) return;
  if (quarantine == nullptr || !quarantine->is_proven()) {
    mark_broken(record->second, account, function, now + streak.trial_pause);
    note_quarantines(worker);
  }
  if (std::exchange(streak.is_reported, true)) return;
  const std::string text = broken_worker_text(worker, function.label, streak);
  log(Log::Level::kWarning, text);
  if (clients.find(account) != nullptr) emit(SendWarning{account, text});
}

// Ends a suspicion, if there is one. It was a false alarm, so the next one needs twice as many failures.
void Core::State::acquit(const std::string& worker, ClientId account) {
  const auto record = health.find(worker);
  const Quarantine* const quarantine = record != health.end() ? record->second.quarantine_for(account) : nullptr;
  if (quarantine == nullptr || quarantine->state != Trust::kSuspected) return;
  FailureStreak& streak = streak_of(record->second, quarantine->function);
  streak.end();
  streak.tolerance = std::min<std::uint64_t>(2 * streak.tolerance, UINT32_MAX);
  record->second.quarantines.erase(account);
  note_quarantines(worker);
}

// Keeps a quarantine while a task that has failed on this worker waits for another one.
void Core::State::prolong_quarantine(const std::string& worker, ClientId account) {
  if (!quarantined.contains(worker)) return;
  for (auto& [whose, quarantine] : health.at(worker).quarantines) {
    if (quarantine.state == Trust::kOnTrial || (quarantine.state == Trust::kSuspected && whose == account))
      quarantine.until = std::max(quarantine.until, now + kToleranceMemory);
  }
}

// Call it after the quarantines of a worker have changed.
void Core::State::note_quarantines(const std::string& worker) {
  if (health.at(worker).quarantines.empty()) {
    quarantined.erase(worker);
  } else {
    quarantined.insert(worker);
  }
  needs_dispatch = true;
}

// Makes the transitions whose time has come, and forgets the workers that are long gone.
void Core::State::review_quarantines() {
  for (const std::string& name : std::vector(quarantined.begin(), quarantined.end())) {
    auto& quarantines = health.at(name).quarantines;
    for (auto& [account, quarantine] : quarantines) {
      if (quarantine.state == Trust::kBroken && now >= quarantine.until)
        quarantine = {Trust::kOnTrial, quarantine.function, now + kHealthMemory};
    }
    std::erase_if(quarantines, [this](const auto& each) {
      return now >= each.second.until ||
             (each.first != WorkerHealth::kOtherAccounts && clients.find(each.first) == nullptr);
    });
    note_quarantines(name);
  }
  std::erase_if(awaited, [this](const auto& each) { return now >= each.second.until; });
  if (awaits_workers_until && now >= *awaits_workers_until) awaits_workers_until.reset();
  for (auto record = health.begin(); record != health.end();) {
    const bool is_known = workers_by_name.contains(record->first) || families.contains(record->first);
    if (is_known) record->second.seen = now;
    if (!is_known && (record->second.streaks.empty() || now - record->second.seen > kHealthMemory)) {
      quarantined.erase(record->first);
      failing.erase(record->first);
      record = health.erase(record);
    } else {
      ++record;
    }
  }
}

}  // namespace penstock::scheduler
