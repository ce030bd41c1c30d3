// Has the default behaviour of a BlockStep, which is the work that a worker does for one node on a block of a file. A
// node overrides only the functions that its step needs. The planner in client/blocks collects the steps of a task.
#include "runtime/nodes/block_step.hpp"

#include "penstock/codec.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

std::string Offload::obstacle_of_function(const std::string& /*module*/) { return ""; }

Offload* offload_of(NodeBase& node) { return dynamic_cast<Offload*>(&node); }

BlockStep::BlockStep(NodeBase& its_node, StepOperation operation, std::string description)
    : node(its_node), life(its_node.life()), sent{.operation = operation, .description = std::move(description)} {}

BlockStep::~BlockStep() = default;

bool BlockStep::deliver(const Section& /*section*/, NodeBase& /*from*/, const OutputCursor& /*cursor*/,
                        Delivery& /*delivery*/) const {
  return true;
}

void BlockStep::count_output(const Section& section) const {
  if (node.meter() != nullptr && section.elements > 0) node.meter()->emitted(section.elements);
}

bool BlockStep::accepts_interval(const Section& /*section*/, IntervalCheck& /*check*/) const { return true; }

void BlockStep::count_work_of_worker(std::size_t elements) const {
  if (node.meter() != nullptr) node.meter()->did_in_block(elements);
}

void refuse_block_results(const Decoder& in) {
  throw Unavailable("the results of a block cannot be decoded: " + in.error());
}

}  // namespace penstock::detail
