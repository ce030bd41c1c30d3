// Runs several inputs of one plan as one task: a batch of futures' tasks, or a run of a stream's elements.
#pragma once

#include <string>

#include "worker/plan.hpp"

namespace penstock::worker {

// As in the message Plan.
struct BatchTerms {
  std::string last;  // the name of the plan's last stage
  bool runs = false;
  Duration longest_run{};
  bool keeps = false;  // as in RunnablePlan
};

// Returns a function that takes a TaskBatch, calls `one` for each input, and returns a TaskBatchResult.
PlanFunction batched(PlanFunction one, BatchTerms terms);

}  // namespace penstock::worker
