#include "client/blocks/pipeline.hpp"

#include <algorithm>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "client/blocks/epochs.hpp"
#include "client/blocks/slow_paths.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/nodes/encoding_sink.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/time/timed_node.hpp"
#include "proto/values/shared_bytes.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/monitor/element_samples.hpp"

namespace penstock::detail {
namespace {

// A table does not count as an input.
bool is_only_input(NodeBase& from, NodeBase& node) {
  const std::vector<Upstreams*> inlets = node.inlets();
  if (inlets.size() != (node.facts().has_table ? 2 : 1)) return false;
  const MutexLock lock(shape_mutex());
  const std::vector<OutletBase*> outlets = inlets.front()->from();
  return inlets.front()->feeders() == 1 && outlets.size() == 1 && &outlets.front()->node() == &from;
}

EpochRules rules_of(const FoldingClock& clock, FoldingWindows& windows, bool is_careful, bool is_tail) {
  const FoldingWindows::Terms terms = windows.terms();
  EpochRules rules{.time = clock.time_options(), .commutes = terms.commutes, .is_exact = terms.is_exact};
  if (terms.grid != nullptr) {
    rules.size = terms.grid->size;
    rules.step = terms.grid->step;
    rules.grid = terms.grid->options;
  } else if (terms.gap != nullptr) {
    rules.gap = terms.gap->length;
  }
  rules.has_watermarks = (terms.grid != nullptr || terms.gap != nullptr) && (is_tail || !rules.time.any_order);
  rules.has_elements = is_careful || rules.gap != 0 || rules.grid.allowed_lateness > Duration::zero() ||
                       rules.time.max_ahead || rules.time.max_jump || rules.time.late_is_error ||
                       windows.late_elements().are_wanted();
  return rules;
}

// Blocks pass on only the watermarks at which the first windows are due. A later node in event time would emit at other moments.
bool joins_by_later_watermarks(NodeBase& windows) {
  std::vector<NodePtr> timed = nodes_after(windows, kOnlyStreams);
  std::erase_if(timed, [&](const NodePtr& node) { return node.get() == &windows || !node->facts().uses_event_time; });
  const std::vector<NodePtr> later = nodes_after(timed, kOnlyStreams);
  const MutexLock lock(shape_mutex());
  return std::ranges::any_of(
      later, [](const NodePtr& node) PENSTOCK_REQUIRES(shape_mutex()) { return edges_into(*node).size() > 1; });
}

// Each function that returns false has noted the obstacle.
class PipelineFinder {
 public:
  using Step = BlockPipeline::Step;

  PipelineFinder(bool is_tail, const std::string& module, TaskPort& port)
      : is_tail_(is_tail), module_(module), port_(port) {}

  BlockPipeline find(Scatter& scatter) && {
    if (!add(scatter, {.scatter = &scatter}) || !is_useful(scatter)) found_.steps.clear();
    if (!priorities_.empty()) found_.options.priority = std::ranges::max(priorities_);
    return std::move(found_);
  }

 private:
  // Describes the nodes before a step.
  struct Before {
    Scatter* scatter;  // the last one
    std::optional<std::size_t> clock = {};
  };

  static bool is_fold(const Step& step) { return step.kind == StepKind::kFold; }

  bool refuse(std::string obstacle) {
    found_.obstacle = std::move(obstacle);
    return false;
  }

  // Adds the node with all that follow it.
  bool add(NodeBase& node, Before before) {
    const std::size_t index = found_.steps.size();
    Step step;
    step.node = node.life();
    if (!describe(node, before, step)) return false;
    const bool is_end = step.kind == StepKind::kFold || step.kind == StepKind::kSink;
    // The items of a flatten() can only leave the block after its second node.
    const NodePtr flatten = step.kind == StepKind::kItems ? downstreams_of(node).front() : nullptr;
    if (!is_end && forks_before_sequencer(flatten ? *flatten : node)) {
      return refuse("the branches of " + shown_name(node) +
                    " meet again at a join, which takes their elements one by one. Branch after gather() instead");
    }
    found_.steps.push_back(std::move(step));
    for (const NodePtr& next : is_end ? std::vector<NodePtr>() : downstreams_of(node)) {
      if (!add_branch(node, *next, before)) return false;
    }
    // The rules of a clock travel with its windows.
    const auto after = std::span(found_.steps).subspan(index);
    if (after.front().clock != nullptr && std::ranges::none_of(after, is_fold)) return refuse(needs_each_element(node));
    found_.steps[index].end = found_.steps.size();
    return true;
  }

  bool add_branch(NodeBase& from, NodeBase& node, const Before& before) {
    if (!is_only_input(from, node)) return refuse(needs_each_element(node));
    const std::size_t steps = found_.steps.size();
    const std::size_t stages = found_.stages.size();
    if (add(node, before)) return true;
    found_.steps.resize(steps);
    found_.stages.resize(stages);
    priorities_.resize(stages);
    if (before.clock || dynamic_cast<Inlet<RemoteElement>*>(&node) == nullptr) return false;
    if (before.scatter->keeps_elements() && dynamic_cast<Gather*>(&node) == nullptr) {
      if (!found_.obstacle.starts_with(kNeedsRecords))
        refuse(kNeedsRecords + shown_name(node) + " need the records. Use another error policy" +
               (samples_of(node) != nullptr ? ", and turn show_elements off" : ""));
      return false;
    }
    Step& values = found_.steps.emplace_back();
    values.kind = StepKind::kValues;
    values.end = steps + 1;
    values.node = node.life();
    if (const NodePtr window = first_window_after(node)) {
      values.slow_node = window->life();
      values.slow_path = why_no_fold(*window, found_.obstacle);
    }
    return true;
  }

  bool describe(NodeBase& node, Before& before, Step& step) {
    if (auto* const map = dynamic_cast<RemoteMapNode*>(&node)) return describe_function(*map, step);
    if (dynamic_cast<Gather*>(&node) != nullptr || dynamic_cast<RemoteFlattenNode*>(&node) != nullptr) {
      step.kind = StepKind::kQueue;
      return true;
    }
    if (auto* const scatter = dynamic_cast<Scatter*>(&node)) {
      step.kind = StepKind::kGate;
      before.scatter = scatter;
      return found_.steps.empty() || scatter->is_inner() || refuse(needs_each_element(node));
    }
    if (auto* const clock = dynamic_cast<FoldingClock*>(&node); clock != nullptr && !before.clock) {
      step.kind = StepKind::kClock;
      step.clock = clock;
      before.clock = found_.steps.size();
      return clock->describe(step.description) || refuse(cannot_be_sent(node));
    }
    if (auto* const windows = dynamic_cast<FoldingWindows*>(&node)) return describe_fold(node, *windows, before, step);
    if (auto* const table = dynamic_cast<SentTable*>(&node)) return describe_table(node, *table, step);
    if (auto* const sink = dynamic_cast<EncodingSink*>(&node);
        sink != nullptr && !before.clock && sink->describe_encoder(step.description)) {
      step.kind = StepKind::kSink;
      step.sink = &node;
      step.wants_large_blocks = sink->wants_large_blocks();
      return true;
    }
    const bool is_local_gather =
        node.facts().role == Role::kRemote && dynamic_cast<Inlet<RemoteElement>*>(&node) == nullptr;
    return is_local_gather || refuse(needs_each_element(node));
  }

  // Workers that know a function only by its name, or from a library, may lack the code of the block.
  bool may_run(RemoteMapNode& map) {
    const auto [stage, options] = map.stage_and_options();
    if (stage.module != module_)
      return refuse(shown_name(map) +
                    " is a named task or in another library. Call it from a function beside scatter()");
    if (options.timeout > Duration::zero() || options.batch != 0 || !options.worker.empty() ||
        !options.resources.empty())
      return refuse(shown_name(map) + " has the option timeout, batch, worker or resources. Remove that option");
    return map.downstreams().count() > 0 ||
           refuse("nothing takes the results of " + shown_name(map) + ". Add gather()");
  }

  bool describe_function(RemoteMapNode& map, Step& step) {
    if (!may_run(map)) return false;
    auto [stage, options] = map.stage_and_options();
    step.kind = StepKind::kFunction;
    step.moves_argument = stage.moves_argument;
    if (const auto* const flatten = dynamic_cast<RemoteFlattenNode*>(downstreams_of(map).front().get())) {
      step.kind = StepKind::kItems;
      encode_code(reinterpret_cast<const void*>(flatten->items()), step.description);
    }
    found_.stages.push_back(std::move(stage));
    priorities_.push_back(options.priority);
    return true;
  }

  bool describe_table(NodeBase& node, SentTable& table, Step& step) {
    if (!table.is_finished()) {
      found_.open_tables.push_back(node.life());
      return refuse("the table of " + shown_name(node) + " can still change. Read it from a source that ends");
    }
    if (const Sequencer* const sequencer = sequencer_of(node); sequencer != nullptr && sequencer->is_needed())
      return refuse(needs_each_element(node));
    if (!table.describe(port_, step.description)) {
      return refuse("the table of " + shown_name(node) +
                    " cannot be sent. Keep it below 256 MiB and free of tokens, "
                    "and use a key function without references");
    }
    step.kind = StepKind::kTable;
    step.table = table.broadcast();
    return true;
  }

  bool describe_fold(NodeBase& node, FoldingWindows& windows, const Before& before, Step& step) {
    // Only a clock can bring the elements along that a retry or a dead letter needs.
    if (!before.clock && node.is_careful())
      return refuse("the error policy of " + shown_name(node) + " needs the elements. Use one without dead letters");
    if (before.clock && joins_by_later_watermarks(node)) {
      return refuse("the results of " + shown_name(node) +
                    " pass another node in event time and a join, whose order depends on each watermark. "
                    "Join them in a second job");
    }
    if (!windows.describe(step.description)) return refuse(cannot_be_sent(node));
    step.kind = StepKind::kFold;
    step.windows = &windows;
    step.max_windows = windows.terms().max_windows;
    if (!windows.terms().is_exact) {
      step.slow_node = node.life();
      step.slow_path = why_no_fold(node,
                                   "the order of the elements may change the rounding of its aggregate. "
                                   "Use sum() and mean(), or an aggregate of integers");
    }
    if (!before.clock) return true;
    Step& clock = found_.steps[*before.clock];
    const EpochRules rules =
        rules_of(*clock.clock, windows, node.is_careful() || samples_of(node) != nullptr, is_tail_);
    step.rules = rules.bytes();
    if (rules.size.count() != 0)
      step.windows_per_element += static_cast<std::size_t>(rules.size.count() / rules.step.count());
    clock.has_elements = clock.has_elements || rules.has_elements;
    return true;
  }

  // Without a function or a fold, nothing shows that the workers have the code of this program.
  bool is_useful(Scatter& scatter) {
    if (!found_.stages.empty() || std::ranges::any_of(found_.steps, is_fold)) return true;
    for (const NodePtr& node : nodes_after(scatter, kOnlyStreams)) {
      auto* const map = dynamic_cast<RemoteMapNode*>(node.get());
      if (map != nullptr && !may_run(*map)) return false;
    }
    return found_.steps.size() > 1 || refuse("nothing follows scatter(). Add gather()");
  }

  static constexpr const char* kNeedsRecords = "the dead letters after ";

  const bool is_tail_;
  const std::string& module_;
  TaskPort& port_;
  BlockPipeline found_;
  std::vector<decltype(TaskOptions::priority)> priorities_;  // of the stages
};

}  // namespace

BlockPipeline BlockPipeline::after(Scatter& scatter, bool is_tail, const std::string& module, TaskPort& port) {
  return PipelineFinder(is_tail, module, port).find(scatter);
}

bool BlockPipeline::can_grow() const {
  return std::ranges::any_of(open_tables, [](const Shared<NodeLife>& life) {
    const NodePtr node = life->pin();
    return node && dynamic_cast<SentTable&>(*node).is_finished();
  });
}

bool feeds_only(NodeBase& node, NodeBase& next) {
  return node.as_outlet()->downstreams().count() == 1 && is_only_input(node, next);
}

bool SentTable::describe(TaskPort& port, std::string& out) {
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
