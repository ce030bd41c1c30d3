// Decides how accumulate(), keyed_accumulate() and keyed_process() continue when one of their tasks fails as a whole.
// Such a task makes many *calls* of the user's function, often for several keys, and one bad element should not fail
// all of them. The nodes ask through KeyedTasks (client/keyed/keyed_tasks.hpp).
//
// A worker reports the exception of a function together with the results of the other calls. So a whole task fails
// only for reasons that name no call, and the client finds the culprit by sending smaller tasks.
#pragma once

#include <cstdint>

namespace penstock::client {

enum class FailureCause : std::uint8_t {
  kOutage,         // The cluster or a service is at fault, so smaller tasks would fail too.
  kKilledWorkers,  // The scheduler has given up, because several workers have died while they ran the task.
  kOther,          // For example, a state could not be decoded, or the task was cancelled.
};

// Says among how many candidates the culprit of a failure may be. A task with several keys has several calls.
struct TaskContents {
  bool has_several_keys = false;
  bool has_several_calls = false;
};

enum class Recovery : std::uint8_t {
  kIsolateCalls,  // Each call runs again in a task of its own.
  kSeparateKeys,  // Each key runs again in a task of its own.
  kFailCalls,     // All calls fail with the error of the task.
  kBlameState,    // All calls fail, and the state of the only key may be the reason.
};

// Halving the task would cost several more workers for each step. So the calls of a task that has killed its workers
// run alone at once.
constexpr Recovery recovery_from(FailureCause cause, TaskContents task) {
  if (cause == FailureCause::kOutage) return Recovery::kFailCalls;
  if (cause == FailureCause::kKilledWorkers)
    return task.has_several_calls ? Recovery::kIsolateCalls : Recovery::kFailCalls;
  return task.has_several_keys ? Recovery::kSeparateKeys : Recovery::kBlameState;
}

}  // namespace penstock::client
