// The plans, limits and errors that the tasks of accumulate() and keyed_accumulate() have in common.
#pragma once

#include <cstddef>
#include <exception>
#include <string>

#include "client/core/travel_cost.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/tasks/accumulate_batch.hpp"

namespace penstock::detail {

// Limits for one task, so that other tasks get their turn: the number of elements of one state, and the bytes of
// elements and results. Each result may be as large as the state.
inline constexpr std::size_t kAccumulatedElements = 4096;
inline constexpr std::size_t kAccumulatedBytes = std::size_t{4} << 20;

// Uses only `priority`, `worker` and `resources` of the options, because the elements of a task succeed or fail
// separately.
PlanPtr accumulate_plan(const PortPtr& port, Stage stage, const TaskOptions& options, const NodeBase& node);
// Returns the same plan with another name for its only stage.
PlanPtr renamed(const PortPtr& port, const Plan& plan, std::string name);

// Each element is decoded and encoded separately. So if that fails for the whole task, the state is at fault.
std::exception_ptr of_whole_task(std::exception_ptr error);
// The error of an element whose function threw.
std::exception_ptr error_of(const AccumulateItem& failed, const Plan& plan);
bool has_killed_workers(const std::exception_ptr& error);

// Call it for each task that has succeeded.
void warn_if_travel_dominates(client::TravelCost& cost, NodeBase& node, const Plan& plan, const Outcome& outcome,
                              std::size_t elements);

}  // namespace penstock::detail
