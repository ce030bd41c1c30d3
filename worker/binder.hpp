// Finds the functions that the stages of a plan name.
#pragma once

#include <functional>
#include <span>

#include "penstock/detail/tasks/stage.hpp"
#include "worker/plan.hpp"

namespace penstock::worker {

// Turns the stages of a plan into a function. If they cannot run, the function returns the reason.
using Binder = std::function<PlanFunction(std::span<const detail::Stage> stages)>;

// Uses the functions that are registered in this process.
PlanFunction bind_stages(std::span<const detail::Stage> stages);

}  // namespace penstock::worker
