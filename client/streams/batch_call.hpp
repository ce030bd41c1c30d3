// Runs one batch of map_batches() as a task, and gives each element its result. The user's function gets the whole
// batch, so its error does not say which element is bad. A failed batch is therefore submitted again in smaller parts,
// until only the bad elements fail. RemoteBatchNode (remote_batches.hpp) collects the batches and calls submit_batch().
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "penstock/detail/graph/node_life.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// One element of a batch, or consecutive ones of a run: where the input is, and the cell that gets the result.
struct BatchElement {
  CellPtr input;      // has settled with a value, or with the values of a run
  std::size_t index;  // the element's index in that run
  CellPtr result;
  std::size_t count = 1;
};

// The data that all batches of one node share.
struct BatchCall {
  PortPtr port;
  PlanPtr plan;                     // has a batch_stage()
  std::string node;                 // the node's name, for errors
  Shared<NodeLife> waits_for = {};  // as in RemoteElement
};

// Submits the elements as one task, and settles the result of each element later.
void submit_batch(const BatchCall& call, std::vector<BatchElement> elements);

}  // namespace penstock::detail
