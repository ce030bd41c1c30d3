// Keeps the results of a block of a file in order with the other elements and marks of their stream. Each node after a
// file source supplies a *step*, which stands for it in the task of a block (runtime/nodes/block_step.hpp). This file
// has the steps of the nodes in which elements wait: scatter(), gather() and the node that emits the items of
// flatten(). A worker has nothing to do for them. In the client, the block's results, its *output*, wait in these nodes
// like an element.
#include <memory>

#include "client/blocks/block_output.hpp"
#include "client/blocks/block_results.hpp"
#include "client/core/in_flight.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "runtime/nodes/block_step.hpp"

namespace penstock::detail {
namespace {

// Makes an output take slots in the in-flight limit of a scatter().
class GateStep final : public BlockStep {
 public:
  explicit GateStep(Scatter& scatter) : BlockStep(scatter), scatter_(scatter) {}

  bool deliver(const Section& /*section*/, NodeBase& /*from*/, const OutputCursor& cursor,
               Delivery& delivery) const override {
    scatter_.enter(std::make_shared<BlockResults>(cursor.continuation()), cursor.slots, cursor.bytes, delivery);
    return false;
  }
  // A window after this gate checks whether it may reach its limit of windows. That check must allow for the elements
  // that may still wait here.
  bool accepts_interval(const Section& /*section*/, IntervalCheck& check) const override {
    check.in_flight += 2 * client::InFlight::kMost;
    return true;
  }

 private:
  Scatter& scatter_;
};

// Puts an output into the queue of a node, where it keeps the slots of the last gate.
class QueueStep final : public BlockStep {
 public:
  explicit QueueStep(InOrder& queue) : BlockStep(queue), queue_(queue) {}

  bool deliver(const Section& /*section*/, NodeBase& /*from*/, const OutputCursor& cursor,
               Delivery& delivery) const override {
    queue_.push(BlockResults::queued(cursor.ticket, cursor.continuation()), delivery);
    return false;
  }

 private:
  InOrder& queue_;
};

}  // namespace

// Only the first scatter() has a step, and those that Penstock has inserted itself. A later scatter() that the program
// has asked for may have another client or other options.
std::unique_ptr<BlockStep> Scatter::make_step(PlanContext& context) {
  if (!context.is_first && !is_inner()) return nullptr;
  return std::make_unique<GateStep>(*this);
}

std::unique_ptr<BlockStep> Gather::make_step(PlanContext& /*context*/) { return std::make_unique<QueueStep>(*this); }

std::unique_ptr<BlockStep> RemoteFlattenNode::make_step(PlanContext& /*context*/) {
  return std::make_unique<QueueStep>(*this);
}

}  // namespace penstock::detail
