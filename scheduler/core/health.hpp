// The record of the failures on the worker of one name. It outlives the worker's process, because a broken
// worker may also crash. quarantine.cpp has the rules.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// So many failures in a row cause a quarantine. So many tasks that then succeed elsewhere prove that the worker is broken.
inline constexpr std::uint32_t kSuspiciousFailures = 3;
inline constexpr Duration kFirstTrialPause = std::chrono::seconds(1);

// A worker that is only suspected must not stay idle because its trial is late or takes long.
inline constexpr Duration kLongestSuspicion = std::chrono::seconds(10);

// The failures of one function since it last succeeded on the worker.
struct FailureStreak {
  std::uint64_t failures = 0;
  std::uint64_t proofs = 0;  // failed tasks that have succeeded on another worker
  Duration trial_pause = kFirstTrialPause;
  std::string error = {};  // the last one
  bool is_reported = false;

  // These outlast the streak. The tolerance doubles with each false alarm, but only as long as the same job keeps failing.
  std::uint64_t tolerance = kSuspiciousFailures;
  ClientId account{};
  TimePoint last_failure = {};

  void end() { *this = {.tolerance = tolerance, .account = account, .last_failure = last_failure}; }
  Duration pause_before_trial() const { return is_proven() ? trial_pause : std::min(trial_pause, kLongestSuspicion); }
  bool is_proven() const { return failures >= kSuspiciousFailures && proofs >= kSuspiciousFailures; }
};

// The worker gets only trials, and tasks that no other worker can run.
struct Quarantine {
  std::string function;
  ClientId account;  // whose tasks have failed
  TimePoint next_trial;
  bool is_proven = false;  // as in FailureStreak
  bool is_trial_due = false;
  bool succeeds_elsewhere = false;  // a task of the function has, since the quarantine began
  bool spares_others = false;       // a trial of another account has succeeded, so only `account` avoids the worker
  bool fails_others = false;        // a task of another account has failed too

  // Other clients need not wait for the pause, because only the function of one may be affected.
  bool wants_trial_of(ClientId client) const { return is_trial_due || (client != account && !fails_others); }
  bool applies_to(ClientId client) const { return !spares_others || client == account; }
};

struct Health {
  std::map<std::string, FailureStreak> streaks;  // by the label of the plan; only functions that have ever failed here
  std::optional<Quarantine> quarantine;
  ClientId failed_for{};  // the account of its last task, if that has failed
  TimePoint seen;         // when the worker was last connected

  // Returns null unless the function is known to fail only here.
  const FailureStreak* proven_streak(const std::string& function) const {
    const auto found = streaks.find(function);
    return found != streaks.end() && found->second.is_proven() ? &found->second : nullptr;
  }
};

}  // namespace penstock::scheduler
