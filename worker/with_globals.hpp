// Runs the functions of a plan with the global variables and the surroundings of their client (proto/globals/README.md).
#pragma once

#include <string>
#include <utility>
#include <variant>

#include "proto/globals/surroundings.hpp"
#include "proto/globals/task_globals.hpp"
#include "worker/plan.hpp"

namespace penstock::worker {

// Returns the failure of a task that cannot run with the values of its client. All tasks of its plan would fail alike.
inline Failure refusal_for_globals(std::string why, std::string function) {
  return {.kind = FailureKind::kRefused,
          .text = std::move(why),
          .task = std::move(function),
          .outage = true,
          .in_setup = true};
}

inline void mention_missing_folder(Failure& failure) {
  const std::string folder = failure.kind == FailureKind::kRaised ? proto_globals::missing_folder() : "";
  if (folder.empty()) return;
  failure.text += " (relative paths lead nowhere on this worker, because it lacks the program's working directory '" +
                  folder + "')";
}

// Returns the result of run(), or a refusal. It runs for each element, so the result is never moved. Throws MissingSharedValue.
template <class Run>
Result run_with(proto_globals::TaskGlobals& globals, const std::string& function, const Run& run) {
  const std::string why = globals.before();
  Result result = why.empty() ? run() : Result(refusal_for_globals(why, function));
  if (why.empty()) {
    auto* const failure = std::get_if<Failure>(&result);
    if (failure != nullptr) mention_missing_folder(*failure);
    if (std::string later = globals.after(failure == nullptr); !later.empty())
      result = refusal_for_globals(std::move(later), function);
  }
  return result;
}

}  // namespace penstock::worker
