// The record of the failures on the worker of one name. It outlives the worker's process, because a broken
// worker may also crash. quarantine.cpp has the rules.
#pragma once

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

// The failures of one function since it last succeeded on the worker.
struct FailureStreak {
  std::uint64_t failures = 0;
  std::uint64_t proofs = 0;  // failed tasks that have succeeded on another worker
  Duration trial_pause = kFirstTrialPause;
  std::string error = {};  // the last one
  bool is_reported = false;

  bool is_proven() const { return failures >= kSuspiciousFailures && proofs >= kSuspiciousFailures; }
};

// The worker gets only trials, and tasks that no other worker can run.
struct Quarantine {
  std::string function;
  TimePoint next_trial;
  bool is_proven = false;  // as in FailureStreak
  bool is_trial_due = false;
  bool succeeds_elsewhere = false;  // a task of the function has, since the quarantine began
};

struct Health {
  std::map<std::string, FailureStreak> streaks;  // by the label of the plan; only functions that have ever failed here
  std::optional<Quarantine> quarantine;
  std::uint64_t tolerance = kSuspiciousFailures;  // doubles with each false alarm
  TimePoint false_alarm;                          // the last one
  TimePoint seen;                                 // when the worker was last connected

  // Returns null unless the function is known to fail only here.
  const FailureStreak* proven_streak(const std::string& function) const {
    const auto found = streaks.find(function);
    return found != streaks.end() && found->second.is_proven() ? &found->second : nullptr;
  }
};

}  // namespace penstock::scheduler
