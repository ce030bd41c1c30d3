// Runs one batch of map_batches() as a task, and splits it until only its bad elements fail.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

struct BatchElement {
  CellPtr input;      // has settled with a value, or with the values of a run
  std::size_t index;  // in that run
  CellPtr result;
};

struct BatchCall {
  PortPtr port;
  PlanPtr plan;      // has a batch_stage()
  std::string node;  // its name, for errors
};

// Settles the result of each element later.
void submit_batch(const BatchCall& call, std::vector<BatchElement> elements);

}  // namespace penstock::detail
