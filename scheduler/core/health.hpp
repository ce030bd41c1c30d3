// The records in which the scheduler's Core remembers the failures of tasks on each worker. quarantine.cpp uses them to
// tell a broken worker from bad inputs. An account is the client that has caused a task, directly or through other
// tasks. A trial is a run whose failure uses no attempt: the task then runs again on another worker.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "scheduler/core/kit.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// This number of failures in a row causes a suspicion. If as many of these tasks then succeed elsewhere, the worker is
// proven to be broken.
inline constexpr std::uint32_t kSuspiciousFailures = 3;
// The pause before a trial on a broken worker begins with this time, and doubles after each failed trial.
inline constexpr Duration kFirstTrialPause = std::chrono::seconds(1);

// If more workers than this have just failed, the function is the likelier cause, and looking at all of them would take
// long.
inline constexpr std::size_t kMostFailing = 256;

// Counts the failures of one function since it last succeeded on the worker.
struct FailureStreak {
  std::uint64_t failures = 0;
  std::uint64_t proofs = 0;  // It counts the failed tasks that have succeeded on another worker.
  Duration trial_pause = kFirstTrialPause;
  std::string error = {};  // This is the text of the last failure.
  // The log has named the worker as broken for this function.
  bool is_reported = false;

  // The following members outlast the streak. The tolerance is the number of failures that causes a suspicion. It
  // doubles with each false alarm, but only as long as the same account keeps failing.
  std::uint64_t tolerance = kSuspiciousFailures;
  ClientId account{};
  TimePoint last_failure = {};
  bool has_succeeded = false;  // The function has succeeded here since its first failure.

  void end() {
    *this = {.tolerance = tolerance, .account = account, .last_failure = last_failure, .has_succeeded = has_succeeded};
  }
  bool is_proven() const { return failures >= kSuspiciousFailures && proofs >= kSuspiciousFailures; }
};

// A Quarantine records the doubts of one account about one worker. A worker without a quarantine is sound.
//
//              three failures             a task that has failed       the pause is over
//                in a row                here succeeds elsewhere     ------------------->
//     (none) ---------------> kSuspected -----------------------> kBroken               kOnTrial
//        ^                        |                                  <-------------------  |   |
//        |  the function succeeds, or the task fails elsewhere too      the trial fails    |   | another function
//        +------------------------+--------------------------------------------------------+   | succeeds
//                                                              the function succeeds           +--> kSpared
struct Quarantine {
  enum class State : std::uint8_t {
    kSuspected,  // All tasks are trials. So the worker stays busy, but fails no further task.
    kBroken,     // It gets no tasks.
    kOnTrial,    // It is broken, and gets one trial at a time.
    kSpared,     // It is broken for other accounts, and gets the tasks of this one as usual.
  };

  State state;
  FunctionId function;
  // At this time kBroken becomes kOnTrial, and the other states end.
  TimePoint until;

  bool is_proven() const { return state == State::kBroken || state == State::kOnTrial; }
};

// The record of the worker of one name. It outlives the worker's process, because a broken worker may also crash, and a
// sound one may restart.
struct WorkerHealth {
  // A broken worker has a quarantine with this key, which applies to each account that has none of its own.
  static constexpr ClientId kOtherAccounts{};

  // Only functions that have failed on this worker have an entry.
  std::map<FunctionId, FailureStreak> streaks;
  // Core::State::quarantined has the name exactly while this map is not empty.
  std::map<ClientId, Quarantine> quarantines;
  ClientId failed_for{};  // If the worker's last task has failed, this is the account of that task.
  // The processes of one penstock-worker have the same site. They share a machine, so they may share its fault.
  std::string site;
  TimePoint seen;  // The worker was last connected at this time.

  // Returns null if the account may treat the worker as sound.
  const Quarantine* quarantine_for(ClientId account) const {
    if (quarantines.empty()) return nullptr;
    auto found = quarantines.find(account);
    if (found == quarantines.end()) found = quarantines.find(kOtherAccounts);
    return found != quarantines.end() && found->second.state != Quarantine::State::kSpared ? &found->second : nullptr;
  }
  bool is_broken() const { return quarantines.contains(kOtherAccounts); }
  // Returns null unless the function is known to fail only here.
  const FailureStreak* proven_streak(const FunctionId& function) const {
    const auto found = streaks.find(function);
    return found != streaks.end() && found->second.is_proven() ? &found->second : nullptr;
  }
};

// A worker that takes no tasks at the moment, but may reconnect or be restarted.
struct AwaitedWorker {
  Kit kit;
  TimePoint until;
};

}  // namespace penstock::scheduler
