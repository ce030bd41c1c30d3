// Finds out how much of the graph after a scatter() a worker can run for a block of a file. It walks each branch, and
// asks each node for its step. If a node has none, the reason, its *obstacle*, is kept for a warning to the user.
#include "client/blocks/pipeline.hpp"

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "client/blocks/block_output.hpp"
#include "client/blocks/block_results.hpp"
#include "client/blocks/slow_paths.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/monitor/element_samples.hpp"

namespace penstock::detail {
namespace {

// Returns whether `from` is the only input of `node`. The table of a look_up() does not count as an input.
bool is_only_input(NodeBase& from, NodeBase& node) {
  const std::vector<Upstreams*> inlets = node.inlets();
  if (inlets.size() != (node.facts().has_table ? 2 : 1)) return false;
  const MutexLock lock(shape_mutex());
  const std::vector<OutletBase*> outlets = inlets.front()->from();
  return inlets.front()->feeders() == 1 && outlets.size() == 1 && &outlets.front()->node() == &from;
}

// Returns a debounce() or a latest() that the values of this node reach before gather(), or null. Such a node keeps a
// value until the next one comes. But a value holds the slots of its whole part, which could keep the next part out.
NodePtr sampler_after(NodeBase& node) {
  const auto is_transparent = [](NodeBase& each) { return each.facts().is_transparent; };
  if (is_transparent(node)) return nullptr;
  for (NodePtr& each : nodes_after(node, kOnlyStreams, is_transparent)) {
    if (each->facts().filters && each->facts().elements == ElementUse::kStores) return std::move(each);
  }
  return nullptr;
}

// Ends a branch before a node that needs its elements. It gives the node the encoded values of a part: a gather() gets
// them as they are, and any other node as one run.
class ValuesStep final : public BlockStep {
 public:
  ValuesStep(NodeBase& its_node, Inlet<RemoteElement>& inlet)
      : BlockStep(its_node, StepOperation::kEncodeValues), inlet_(inlet) {}

  bool deliver(const Section& section, NodeBase& /*from*/, const OutputCursor& cursor,
               Delivery& delivery) const override {
    if (section.bytes == 0) return false;
    const BlockOutput::Block& block = cursor.output.block();
    // A wrong count of 0 would skip the checks in read_batch().
    const std::size_t count = std::max<std::size_t>(section.elements, 1);
    auto reader = std::make_unique<BlockValues>(cursor.output.shared_from_this(), section.content, count);
    if (node.facts().is_transparent) {
      // A join pauses a source that is ahead, but must store all that the source has emitted by then. So the sender
      // waits for these values, as in a local graph. The workers read further blocks meanwhile.
      const SequenceTracker* const tracker = tracker_of(node);
      if (tracker != nullptr && tracker->orders_watermarks()) reader->hold(delivery);
      inlet_.push(BlockResults::queued(cursor.ticket, std::move(reader), section.bytes, block.each), delivery);
      return false;
    }
    std::vector<std::string_view> values;
    values.reserve(std::min(cursor.slots, cursor.bytes));
    std::vector<Stamp> stamps;
    stamps.reserve(values.capacity());
    guarded(node, delivery, [&] {
      while (reader->left() > 0) {
        if (reader->needs_batch()) reader->read_batch();
        const BlockValues::Taken value = reader->take();
        values.push_back(value.bytes);
        stamps.push_back(cursor.output.stamp_at(value.line, delivery.token()));
      }
      const RunScope run(values.size());
      inlet_.push(BlockResults::run_of(cursor.ticket, std::move(values), std::move(stamps), block.owner, block.each),
                  delivery);
    });
    return false;
  }

 private:
  Inlet<RemoteElement>& inlet_;
};

// Asks the nodes after a scatter() for their steps, depth first. Each function that returns false has noted the
// obstacle in the context.
class PipelineFinder {
 public:
  explicit PipelineFinder(PlanContext context) : context_(std::move(context)) {}

  // Returns the tree of steps, which is empty if blocks are impossible or useless. The task gets the highest priority
  // of the functions in it.
  BlockPipeline find(Scatter& scatter) && {
    if (!add(scatter, {.scatter = &scatter}) || !is_useful(scatter)) steps_.clear();
    BlockPipeline found;
    for (const auto& step : steps_) {
      if (!step->stage) continue;
      found.options.priority = found.has_stages ? std::max(found.options.priority, step->priority) : step->priority;
      found.has_stages = true;
    }
    found.steps = std::move(steps_);
    found.awaited = std::move(context_.awaited);
    found.obstacle = std::move(context_.obstacle);
    return found;
  }

 private:
  // Describes the nodes before a step, in its branch.
  struct Before {
    Scatter* scatter;  // This is the last scatter() of the branch.
    // This is the step of the branch's event_time(), if it has one.
    BlockStep* timestamps = nullptr;
  };

  static bool aggregates(const std::unique_ptr<BlockStep>& step) {
    return step->sent.operation == StepOperation::kAggregate;
  }

  bool refuse(std::string obstacle) {
    context_.refuse(std::move(obstacle));
    return false;
  }

  // Returns null if the node has no step. A node's Offload is the interface that makes its step. A *transparent* node,
  // which is a scatter() or a gather(), needs none, because it only passes elements on.
  std::unique_ptr<BlockStep> step_of(NodeBase& node, const Before& before) {
    Offload* const offload = offload_of(node);
    if (offload == nullptr && node.facts().is_transparent) return std::make_unique<BlockStep>(node);
    context_.node = &node;
    context_.is_first = steps_.empty();
    context_.timestamps = before.timestamps;
    // If the node gives no obstacle, a success keeps the obstacle of an earlier branch, and a refusal gets a general
    // one.
    std::string earlier = std::exchange(context_.obstacle, {});
    std::unique_ptr<BlockStep> step = offload != nullptr ? offload->make_step(context_) : nullptr;
    if (context_.obstacle.empty()) context_.obstacle = step ? std::move(earlier) : needs_each_element(node);
    return step;
  }

  // Adds the node with all nodes that follow it.
  bool add(NodeBase& node, Before before) {
    std::unique_ptr<BlockStep> made = step_of(node, before);
    if (!made) return false;
    const std::size_t index = steps_.size();
    BlockStep& step = *steps_.emplace_back(std::move(made));
    step.sent.has_stage = step.stage.has_value();
    if (node.facts().is_scatter) before.scatter = &static_cast<Scatter&>(node);
    if (step.sent.operation == StepOperation::kAssignTime) before.timestamps = &step;
    if (!ends_branch(step.sent.operation) && !add_branches(step, before)) return false;
    // The rules for watermark intervals travel with the windows, so event_time() needs at least one window.
    if (before.timestamps == &step && std::ranges::none_of(std::span(steps_).subspan(index), aggregates))
      return refuse(needs_each_element(node));
    step.sent.end = steps_.size();
    return true;
  }

  // Adds the branches after the step. It refuses branches that meet again at a join which orders their elements. A step
  // that also does the work of the next node, as for flatten(), is checked at that node.
  bool add_branches(const BlockStep& step, const Before& before) {
    const NodePtr second = step.includes_next_node ? downstreams_of(step.node).front() : nullptr;
    if (forks_before_sequencer(second ? *second : step.node)) {
      return refuse("the branches of " + shown_name(step.node) +
                    " meet again at a join, which takes their elements one by one. Branch after gather() instead");
    }
    return std::ranges::all_of(downstreams_of(step.node),
                               [&](const NodePtr& next) { return add_branch(step.node, *next, before); });
  }

  // Adds the steps of the branch that begins with `node`, or else a step that returns the values to that node.
  bool add_branch(NodeBase& from, NodeBase& node, const Before& before) {
    if (!is_only_input(from, node)) return refuse(needs_each_element(node));
    const std::size_t index = steps_.size();
    if (add(node, before)) return true;
    // The worker cannot run this branch, so drop its steps and try to return the values instead. Only a node of a
    // distributed stream takes values, and only before event_time(). Otherwise the caller tries one node earlier.
    steps_.resize(index);
    auto* const inlet = dynamic_cast<Inlet<RemoteElement>*>(&node);
    if (before.timestamps != nullptr || inlet == nullptr) return false;
    if (const NodePtr sampler = sampler_after(node))
      return refuse(shown_name(*sampler) + " needs each element alone. Move that node after gather()");
    // keeps_elements() says that a dead-letter stream needs the original record of each element whose task fails. The
    // values of a block lack these records. So only a transparent node, such as gather(), may take the values, because
    // no task can fail after it.
    if (before.scatter->keeps_elements() && !node.facts().is_transparent) {
      if (context_.obstacle.starts_with(kNeedsRecords)) return false;
      return refuse(kNeedsRecords + shown_name(node) + " need the records. Use another error policy" +
                    (samples_of(node) != nullptr ? ", and turn show_elements off" : ""));
    }
    BlockStep& values = *steps_.emplace_back(std::make_unique<ValuesStep>(node, *inlet));
    values.sent.end = index + 1;
    // A later window now gets single elements instead of partial results. Prepare the warning for a large input.
    if (const NodePtr window = first_window_after(node)) {
      values.slow_node = window->life();
      values.slow_path = why_no_fold(*window, context_.obstacle);
    }
    return true;
  }

  // Returns whether blocks should be sent. They should if a step calls a function or aggregates. Otherwise they are
  // refused if a later node has a function that no block may call, because then nothing shows that the workers have the
  // code of this program. They are also refused if nothing follows the scatter().
  bool is_useful(Scatter& scatter) {
    if (std::ranges::any_of(steps_, [](const auto& step) { return step->stage || aggregates(step); })) return true;
    for (const NodePtr& node : nodes_after(scatter, kOnlyStreams)) {
      Offload* const offload = offload_of(*node);
      std::string obstacle = offload != nullptr ? offload->obstacle_of_function(context_.module) : "";
      if (!obstacle.empty()) return refuse(std::move(obstacle));
    }
    return steps_.size() > 1 || refuse("nothing follows scatter(). Add gather()");
  }

  // The obstacle about dead letters begins with this text, by which add_branch() recognises it and keeps the first one.
  static constexpr const char* kNeedsRecords = "the dead letters after ";

  PlanContext context_;
  std::vector<std::unique_ptr<BlockStep>> steps_;
};

}  // namespace

BlockPipeline BlockPipeline::after(Scatter& scatter, bool is_tail, const std::string& module, TaskPort& port) {
  return PipelineFinder({.module = module, .port = &port, .is_tail = is_tail}).find(scatter);
}

bool BlockPipeline::can_grow() const {
  return std::ranges::any_of(awaited, [](const std::function<bool()>& is_over) { return is_over(); });
}

std::vector<Stage> BlockPipeline::stages() const {
  std::vector<Stage> all;
  for (const auto& step : steps) {
    if (step->stage) all.push_back(*step->stage);
  }
  return all;
}

std::string BlockPipeline::text() const {
  std::string all;
  bool returns_values = false;
  for (const auto& step : steps) {
    const bool takes_values = step->sent.operation == StepOperation::kEncodeValues;
    all += std::string(all.empty() ? "" : ", ") + (takes_values ? "values for '" : "'") + step->life->name() + "'";
    returns_values = returns_values || takes_values;
  }
  return returns_values ? all + ". Values return because " + obstacle : all;
}

bool feeds_only(NodeBase& node, NodeBase& next) {
  return node.as_outlet()->downstreams().count() == 1 && is_only_input(node, next);
}

}  // namespace penstock::detail
