// On a distributed stream, accumulate() and keyed_accumulate() send a state with its next elements to a worker. Both
// nodes use the two functions here when such a task has ended. One keeps an error policy from skipping good elements
// because of a bad state. The other warns the user if the node would be faster without workers.
#pragma once

#include <cstddef>
#include <exception>

#include "client/core/travel_cost.hpp"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/tasks/stage.hpp"

namespace penstock::detail {

// Returns the error for the elements of a task that has failed as a whole. A worker decodes each element separately, so
// BadArguments for a whole task means that the state is at fault. That error becomes an outage, which no policy skips.
std::exception_ptr of_whole_task(std::exception_ptr error);

// Warns if the results of the node cost more to send than to compute. Call it for each task that has succeeded.
void warn_if_travel_dominates(client::TravelCost& cost, NodeBase& node, const Stage& stage, const Outcome& outcome,
                              std::size_t elements);

}  // namespace penstock::detail
