// Runs the functions of a plan with the global variables and the surroundings of their client (proto/globals/README.md).
#pragma once

#include <string>

#include "penstock/detail/tasks/stage.hpp"
#include "worker/plan.hpp"

namespace penstock::worker {

// `first` is the first stage of the plan that `run` runs.
PlanFunction with_globals(const detail::Stage& first, bool returns_nothing, PlanFunction run);

// Returns the failure of a task that cannot run with the values of its client. All tasks of its plan would fail alike.
Failure refusal_for_globals(std::string why, std::string function);

}  // namespace penstock::worker
