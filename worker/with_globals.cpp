#include "worker/with_globals.hpp"

#include <utility>
#include <variant>

#include "penstock/detail/tasks/shared_values.hpp"
#include "proto/globals/surroundings.hpp"
#include "proto/globals/task_globals.hpp"

namespace penstock::worker {
namespace {

void mention_missing_folder(Failure& failure) {
  const std::string folder = failure.kind == FailureKind::kRaised ? proto_globals::missing_folder() : "";
  if (folder.empty()) return;
  failure.text += " (relative paths lead nowhere on this worker, because it lacks the program's working directory '" +
                  folder + "')";
}

}  // namespace

Failure refusal_for_globals(std::string why, std::string function) {
  return {.kind = FailureKind::kRefused,
          .text = std::move(why),
          .task = std::move(function),
          .outage = true,
          .in_setup = true};
}

PlanFunction with_globals(const detail::Stage& first, bool returns_nothing, PlanFunction run) {
  std::shared_ptr<proto_globals::TaskGlobals> globals =
      proto_globals::TaskGlobals::from(first.globals, returns_nothing);
  if (!globals) return run;
  return [globals = std::move(globals), run = std::move(run),
          function = first.function](const TaskInput& input) -> Result {
    try {
      if (std::string why = globals->before(); !why.empty()) return refusal_for_globals(std::move(why), function);
      Result result = run(input);
      auto* const failure = std::get_if<Failure>(&result);
      if (std::string why = globals->after(failure == nullptr); !why.empty())
        return refusal_for_globals(std::move(why), function);
      if (failure != nullptr) mention_missing_folder(*failure);
      return result;
    } catch (const detail::MissingSharedValue& missing) {
      return Failure{FailureKind::kInputLost, proto_limits::kSharedValue, missing.name(), ""};
    }
  };
}

}  // namespace penstock::worker
