// The steps of the nodes in which elements wait: scatter(), gather() and the second half of flatten(). A worker has
// nothing to do for them. The output of a block waits there like an element, and so keeps its position in the stream.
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

// A later scatter() that the program has asked for may have another client or other options.
std::unique_ptr<BlockStep> Scatter::make_step(PlanContext& context) {
  if (!context.is_first && !is_inner()) return nullptr;
  return std::make_unique<GateStep>(*this);
}

std::unique_ptr<BlockStep> Gather::make_step(PlanContext& /*context*/) { return std::make_unique<QueueStep>(*this); }

std::unique_ptr<BlockStep> RemoteFlattenNode::make_step(PlanContext& /*context*/) {
  return std::make_unique<QueueStep>(*this);
}

}  // namespace penstock::detail
