// A worker with a local fault, such as a missing file, fails tasks that would succeed elsewhere. The scheduler's Core
// keeps these records of failures to find such a worker, and puts it in quarantine, where it gets almost no tasks. A
// trial is a task that tests it again, and that uses up no retry if it fails. quarantine.cpp has the rules.
//
// An account is the client that has caused a task, directly or through other tasks.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// This number of failures in a row causes a quarantine. If as many of these tasks then succeed elsewhere, the worker is
// proven to be broken.
inline constexpr std::uint32_t kSuspiciousFailures = 3;
// The pause before a trial begins with this time, and doubles after each failed trial.
inline constexpr Duration kFirstTrialPause = std::chrono::seconds(1);

// A worker that is only suspected must not stay idle because its trial is late or takes long.
inline constexpr Duration kLongestSuspicion = std::chrono::seconds(10);

// Counts the failures of one function since it last succeeded on the worker.
struct FailureStreak {
  std::uint64_t failures = 0;
  std::uint64_t proofs = 0;  // It counts the failed tasks that have succeeded on another worker.
  Duration trial_pause = kFirstTrialPause;
  std::string error = {};  // This is the text of the last failure.
  // The log has named the worker as broken for this function.
  bool is_reported = false;

  // The following members outlast the streak. The tolerance is the number of failures that causes a quarantine. It
  // doubles with each false alarm, but only as long as the same account keeps failing.
  std::uint64_t tolerance = kSuspiciousFailures;
  ClientId account{};
  TimePoint last_failure = {};

  void end() { *this = {.tolerance = tolerance, .account = account, .last_failure = last_failure}; }
  Duration pause_before_trial() const { return is_proven() ? trial_pause : std::min(trial_pause, kLongestSuspicion); }
  bool is_proven() const { return failures >= kSuspiciousFailures && proofs >= kSuspiciousFailures; }
};

// A worker in quarantine gets only trials, and tasks that no other worker can run.
struct Quarantine {
  std::string function;
  ClientId account;  // The tasks of this client have failed.
  TimePoint next_trial;
  bool is_proven = false;  // FailureStreak::is_proven() was true when the quarantine began.
  // The worker may get a trial now.
  bool is_trial_due = false;
  // The function has succeeded on another worker since the quarantine began.
  bool succeeds_elsewhere = false;
  // A trial of another account has succeeded, so only `account` avoids the worker.
  bool spares_others = false;
  bool fails_others = false;  // A task of another account has failed too.

  // Other clients need not wait for the next trial, because the fault may affect only the function of `account`.
  bool wants_trial_of(ClientId client) const { return is_trial_due || (client != account && !fails_others); }
  bool applies_to(ClientId client) const { return !spares_others || client == account; }
};

// The record of the failures on the worker of one name. It outlives the worker's process, because a broken worker may
// also crash. Core::State::quarantined has the name exactly while `quarantine` is set.
struct WorkerHealth {
  // The key is the label of a plan. Only functions that have failed on this worker have an entry.
  std::map<std::string, FailureStreak> streaks;
  std::optional<Quarantine> quarantine;
  ClientId failed_for{};  // If the worker's last task has failed, this is the account of that task.
  TimePoint seen;         // The worker was last connected at this time.

  // Returns null unless the function is known to fail only here.
  const FailureStreak* proven_streak(const std::string& function) const {
    const auto found = streaks.find(function);
    return found != streaks.end() && found->second.is_proven() ? &found->second : nullptr;
  }
};

}  // namespace penstock::scheduler
