// Lets workers that read the blocks of a file also do the work of look_up(), so that the elements need not return to
// the client for it. That is possible once the table is *finished*, which means that no row can change any more.
// SentTable (penstock/detail/block_function.hpp) then broadcasts the rows, and supplies a *step*, which stands for the
// node in the task of each block (runtime/nodes/block_step.hpp).
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "client/blocks/slow_paths.hpp"
#include "penstock/detail/block_function.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/task_port.hpp"
#include "proto/values/shared_bytes.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/nodes/block_step.hpp"

namespace penstock::detail {
namespace {

// Lets workers look the elements up in a finished table. It keeps the broadcast rows on the workers.
class TableStep final : public BlockStep {
 public:
  TableStep(NodeBase& its_node, std::string function, std::shared_ptr<const void> rows)
      : BlockStep(its_node, StepOperation::kExpand, std::move(function)), rows_(std::move(rows)) {}

  bool deliver(const Section& section, NodeBase& from, const OutputCursor& /*cursor*/,
               Delivery& /*delivery*/) const override {
    count_work_of_worker(section.elements);
    // A snapshot saves the elements that reach this node between the barriers of its two inputs. It cannot save the
    // results of a block that way. So snapshots whose barrier has passed on the table's side, but not yet on this side,
    // are aborted.
    if (from.snapshotter() != nullptr) {
      node.snapshotter()->abort_since(from.snapshotter()->last_barrier(),
                                      "a block was in flight to '" + node.name() + "'");
    }
    return true;
  }

 private:
  const std::shared_ptr<const void> rows_;
};

}  // namespace

std::unique_ptr<BlockStep> SentTable::make_step(PlanContext& context) {
  NodeBase& node = *context.node;
  // Refuse for now, and leave a function by which the planner notices when the table is finished.
  if (!is_finished()) {
    context.awaited.emplace_back([this, life = node.life()] {
      const NodePtr pinned = life->pin();
      return pinned && is_finished();
    });
    return context.refuse("the table of " + shown_name(node) + " can still change. Read it from a source that ends");
  }
  // The node supplies no step while a sequencer (runtime/graph/sequence/sequencer.hpp) puts its elements and rows into
  // the order of a local graph. The planner then reports that the node needs each element in the client.
  if (const Sequencer* const sequencer = sequencer_of(node); sequencer != nullptr && sequencer->is_needed())
    return nullptr;
  std::string function;
  if (!describe(*context.port, function)) {
    return context.refuse("the table of " + shown_name(node) +
                          " cannot be sent. Keep it below 256 MiB and free of tokens, "
                          "and use a key function without references");
  }
  return std::make_unique<TableStep>(node, std::move(function), broadcast_);
}

// The first call encodes and broadcasts the table, and later calls repeat its answer.
bool SentTable::describe(TaskPort& port, std::string& out) {
  // This may not be the node's thread, so it reads the table under the node's lock, which share() creates.
  auto& access = dynamic_cast<StateAccess&>(*this);
  access.share();
  const std::scoped_lock lock(access);
  if (std::string rows; !std::exchange(is_tried_, true) && encode_table(description_, rows)) {
    const std::string name = proto_values::unique_name();
    encode(name, description_);
    broadcast_ = port.broadcast(name, Payload(std::move(rows)));
  }
  out += description_;
  return broadcast_ != nullptr;
}

}  // namespace penstock::detail
