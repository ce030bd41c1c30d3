// The part of the scheduler's Core that finds workers which fail tasks that succeed elsewhere. It puts such a worker in
// quarantine, which keeps most work away from it. health.hpp has the records: a streak counts the failures of one
// function in a row, and a proof is one of these tasks that has then succeeded on another worker.
//
// A worker that fails at once is always idle, so it would take all tasks before any other worker has finished one. That
// is why a few failures in a row suffice for a quarantine. It is only a suspicion, and it ends without a message if the
// function fails everywhere, or if a trial succeeds. A trial is a task that runs again elsewhere if it fails, without
// using up a retry. The worker is reported as broken when tasks that it has failed have succeeded on others.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {
namespace {

// The pause between trials doubles up to this limit.
constexpr Duration kLongestTrialPause = std::chrono::seconds(30);

// A trial that hangs until its timeout holds up a stream. So the pause before a trial is at least this multiple of the
// time of the failed run.
constexpr int kPauseForRunTime = 10;

// After this time without a failure, earlier false alarms no longer count.
constexpr Duration kToleranceMemory = std::chrono::seconds(5);

// After this time, the failures of a worker that has not come back are forgotten.
constexpr Duration kHealthMemory = std::chrono::minutes(10);

constexpr std::size_t kMostStreaks = 100;  // The record of one worker has at most this many streaks.
constexpr std::size_t kLongestStreakError = 200;

// Returns the function's streak, and adds it if it is missing. A full record evicts the streak with the fewest
// failures.
FailureStreak& streak_of(WorkerHealth& health, const std::string& function) {
  if (health.streaks.size() >= kMostStreaks && !health.streaks.contains(function)) {
    health.streaks.erase(
        std::ranges::min_element(health.streaks, {}, [](const auto& one) { return one.second.failures; }));
  }
  return health.streaks[function];
}

}  // namespace

// Counts a failure, and begins a quarantine if the streak is long enough and another worker can take over. A task that
// is pinned to its worker does not count, because it cannot be compared with other workers.
void Core::State::note_failure_on(const std::string& worker, const Task& task, std::string_view error) {
  if (task.is_pinned() || (health.size() >= 2 * options.max_workers && !health.contains(worker))) return;
  const std::string& function = *task.plan->label;
  // First update the streak. The account is the client that has caused the task. Setting `needs_dispatch` makes the
  // core look again for tasks that can start.
  WorkerHealth& record = health[worker];
  record.seen = now;
  FailureStreak& streak = streak_of(record, function);
  const ClientId account = task.lane->account.client;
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
  // Then decide. In a quarantine, a failed trial postpones the next one. Otherwise a streak that is long enough begins
  // a quarantine, unless no sound worker is left. Then the function is the likelier cause.
  if (record.quarantine && record.quarantine->applies_to(account)) {
    if (account != record.quarantine->account) record.quarantine->fails_others = true;
    // If no trial was due, the task was sent before the quarantine began.
    if (!std::exchange(record.quarantine->is_trial_due, false)) return;
    streak.trial_pause = std::max(streak.trial_pause, std::min(2 * streak.trial_pause, kLongestTrialPause));
    record.quarantine->next_trial = now + streak.pause_before_trial();
  } else if (streak.failures < streak.tolerance && !streak.is_proven()) {
    return;
  } else if (has_other_sound_worker(*task.lane, worker)) {
    begin_quarantine(worker, function);
  } else {
    end_suspicions(function);
  }
}

// Ends the worker's streak, and its quarantine if the success clears it. The success also counts as a proof against the
// workers on which this task has failed before.
void Core::State::note_success_on(Worker& worker, const Task& task) {
  if (task.is_pinned()) return;
  const std::string& function = *task.plan->label;
  WorkerHealth& record = *worker.health;
  // `fails_here_too` says that the function has failed on this worker at some time. `has_just_recovered` says that its
  // last run here has failed.
  const auto own = record.streaks.find(function);
  const bool fails_here_too = own != record.streaks.end();
  const bool has_just_recovered = fails_here_too && own->second.failures > 0;
  if (fails_here_too && own->second.is_reported) {
    log(Log::Level::kWarning, "worker " + in_quotes(worker.name) + " runs " + in_quotes(function) + " again");
  }
  if (fails_here_too) own->second.end();
  if (std::exchange(record.failed_for, {}) != ClientId{}) {
    failing.erase(worker.name);
    needs_dispatch = true;
  }
  // The success ends this worker's quarantine if it is one of the same function, or a trial of the same account. A
  // trial of another account only opens the worker to other accounts.
  if (auto& own_quarantine = record.quarantine) {
    const bool is_trial = task.assigned()->is_trial;
    if (own_quarantine->function == function || (is_trial && own_quarantine->account == task.lane->account.client)) {
      end_quarantine(worker.name);
    } else if (is_trial) {
      own_quarantine->spares_others = needs_dispatch = true;
    }
  }
  // The other workers that are in quarantine for this function now know that it can succeed.
  for (const std::string& name : quarantined) {
    Quarantine& other = *health.at(name).quarantine;
    if (other.function != function || std::exchange(other.succeeds_elsewhere, true)) continue;
    // The first trial need not wait, so that a false alarm costs little.
    if (!other.is_proven) other.is_trial_due = needs_dispatch = true;
  }
  // A retry proves nothing if the function fails now and then on all workers, and neither does a trial during an
  // outage.
  if (has_just_recovered || (fails_here_too && !task.has_failed_trial)) return;
  for (const std::string& name : task.lane->placement.avoided) {
    if (name != worker.name) add_proof(name, task);
  }
}

// Notes that the task has failed on `worker`, and has then succeeded on another one.
void Core::State::add_proof(const std::string& worker, const Task& task) {
  const std::string& function = *task.plan->label;
  const auto record = health.find(worker);
  if (record == health.end()) return;
  const auto found = record->second.streaks.find(function);
  if (found == record->second.streaks.end() || found->second.failures == 0) return;
  FailureStreak& streak = found->second;
  // A failed trial suffices as proof by itself, because the worker was suspected already.
  streak.proofs += task.has_failed_trial ? kSuspiciousFailures : 1;
  if (!streak.is_proven()) return;
  if (!record->second.quarantine || !record->second.quarantine->is_proven) begin_quarantine(worker, function);
  if (std::exchange(streak.is_reported, true)) return;
  const std::string text = broken_worker_text(worker, function, streak);
  log(Log::Level::kWarning, text);
  if (clients.find(task.lane->account.client) != nullptr) emit(SendWarning{task.lane->account.client, text});
}

void Core::State::begin_quarantine(const std::string& worker, const std::string& function) {
  WorkerHealth& record = health.at(worker);
  const FailureStreak& streak = record.streaks.at(function);
  record.quarantine = Quarantine{function, streak.account, now + streak.pause_before_trial(), streak.is_proven()};
  quarantined.insert(worker);
  needs_dispatch = true;  // Tasks that avoid all other workers may have become free to go to those.
}

// An unproven quarantine was a false alarm, so the next one needs twice as many failures.
void Core::State::end_quarantine(const std::string& worker) {
  WorkerHealth& record = health.at(worker);
  if (!record.quarantine->is_proven) {
    FailureStreak& streak = streak_of(record, record.quarantine->function);
    streak.end();
    streak.tolerance = std::min<std::uint64_t>(2 * streak.tolerance, UINT32_MAX);
  }
  record.quarantine.reset();
  quarantined.erase(worker);
  needs_dispatch = true;
}

// Ends the unproven quarantines for a function that fails on all workers, because none of them is at fault.
void Core::State::end_suspicions(const std::string& function) {
  for (const std::string& name : std::vector(quarantined.begin(), quarantined.end())) {
    const WorkerHealth& record = health.at(name);
    if (record.quarantine->function == function && !record.quarantine->is_proven) end_quarantine(name);
  }
}

bool Core::State::runs_elsewhere(const std::string& function, const std::string& worker) const {
  bool runs = false;
  workers.for_each([&](const Worker& other) {
    if (other.name == worker) return;
    for (const Task* task = other.assigned.front(); task != nullptr && !runs; task = TaskList::next(*task)) {
      runs = *task->plan->label == function;
    }
  });
  return runs;
}

// Makes trials due, ends the quarantines that nothing confirms, and forgets the records of workers that are long gone.
void Core::State::review_quarantines() {
  for (const std::string& name : std::vector(quarantined.begin(), quarantined.end())) {
    WorkerHealth& record = health.at(name);
    Quarantine& quarantine = *record.quarantine;
    if (now < quarantine.next_trial) continue;
    // No task has come for the trial. The quarantine ends if that lasts too long.
    if (quarantine.is_trial_due) {
      if (now - quarantine.next_trial > (quarantine.is_proven ? kHealthMemory : kLongestSuspicion))
        end_quarantine(name);
      continue;
    }
    // If no other worker has time for the function, nothing would ever confirm the suspicion.
    if (quarantine.is_proven || quarantine.succeeds_elsewhere || runs_elsewhere(quarantine.function, name)) {
      quarantine.is_trial_due = needs_dispatch = true;
    } else {
      end_quarantine(name);
    }
  }
  for (auto record = health.begin(); record != health.end();) {
    if (workers_by_name.contains(record->first)) record->second.seen = now;
    // Only the records of connected workers were `seen` now.
    const bool is_useless = record->second.streaks.empty() && record->second.seen != now;
    if (is_useless || now - record->second.seen > kHealthMemory) {
      quarantined.erase(record->first);
      failing.erase(record->first);
      record = health.erase(record);
    } else {
      ++record;
    }
  }
}

}  // namespace penstock::scheduler
