// Lets the workers of a cluster read a file for its source: it submits each block of the file as a task, and passes the
// results to the nodes after scatter().
//
// The *pipeline* (pipeline.hpp) lists the work that a worker does for each block. It *grows* when a further node can
// join it, such as a look_up() whose table has become complete.
//
// A pipeline without user functions is *optional*: the client can do all its work, so the stream must not wait for
// workers. While there are none, the executor submits an *invitation*, an empty block that asks for workers. The source
// reads its files itself until that task succeeds.
#include "client/blocks/executor.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include "client/blocks/block_output.hpp"
#include "client/blocks/planner.hpp"
#include "client/log.hpp"
#include "client/streams/remote_outcome.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/task_error.hpp"
#include "runtime/monitor/element_samples.hpp"

namespace penstock::detail {
namespace {

// After an invitation has failed, the executor waits this long before it submits another one.
constexpr std::chrono::seconds kBetweenFailedInvitations{10};
// After a worker could not read an object, the source reads the objects itself for this time.
constexpr std::chrono::minutes kAfterStorageError{1};

// Returns whether the worker has left many single records to the source. The rest of a block that it has not reached
// does not count. Neither do a few records, which may be those that show_elements leaves to the source.
bool has_many_bad_records(const BlockReport& report) {
  constexpr std::uint64_t kFewRecords = 2;
  constexpr std::uint64_t kGoodForEachBad = 16;
  std::uint64_t good = 0;
  std::uint64_t bad = 0;
  for (const BlockReport::Part& part : report.parts) (part.is_done ? good : bad) += part.records;
  return bad > kFewRecords + good / kGoodForEachBad;
}

// The plan has a stage for each function, so that the dashboard shows their figures. The first stage does all the work.
std::vector<Stage> stages_of_block(const Stage& block, const BlockPipeline& pipeline, std::string constants) {
  const std::vector<Stage> functions = pipeline.stages();
  std::vector<Stage> stages(std::max<std::size_t>(functions.size(), 1), block);
  stages.front().constants = std::move(constants);
  for (std::size_t i = 0; i < functions.size(); ++i) {
    const Stage& own = functions[i];
    stages[i].function = own.function;
    stages[i].name = own.name;
    stages[i].node = own.node;
    stages[i].uses = own.uses;
  }
  return stages;
}

// Runs the blocks of one source as tasks of the cluster, for one shape of the graph. Its pipeline can grow meanwhile,
// and each task keeps the pipeline with which it was submitted. Only the thread of the source uses it. The constructor
// and is_current() throw like BlockPipeline::after().
class ClusterExecutor final : public BlockExecutor, public std::enable_shared_from_this<ClusterExecutor> {
 public:
  ClusterExecutor(const ExecutorParts& parts, Stage block)
      : port_(parts.port),
        source_(parts.source),
        setup_(parts.setup),
        scatter_(parts.scatter),
        planner_(parts.planner),
        block_(std::move(block)),
        work_(find_work()) {}
  ~ClusterExecutor() override { withdraw(); }
  ClusterExecutor(const ClusterExecutor&) = delete;
  ClusterExecutor& operator=(const ClusterExecutor&) = delete;

  const BlockPipeline& pipeline() const { return *work_.pipeline; }
  void log_plan() const {
    client::log().debug("the blocks of '{}' have these steps: {}", source_.name(), pipeline().text());
  }
  // Returns whether the nodes still need the same work.
  bool is_current(const NodeBase& source) {
    shape_.take_change();
    return &source == &source_ && find_work().identity == work_.identity;
  }

  // Returns whether the source should send blocks now. While an optional pipeline lacks workers, it also invites them.
  bool is_suitable() override {
    if (!planner_.gate_suits_blocks()) return false;
    lacks_workers_ = is_optional() && (lacks_workers_ || port_->threads() == 0);
    if (lacks_workers_) invite();
    planner_.set_lacks_workers(lacks_workers_);
    return !lacks_workers_;
  }
  // Cancels an invitation that still waits. If the invitation has ended, it logs its error, if any.
  void withdraw() override {
    if (const CellPtr cell = std::exchange(invitation_, nullptr)) {
      if (cell->settled()) {
        log_refusal(*cell);
      } else {
        cancel_all(port_, {cell});
      }
    }
  }
  std::size_t threads() const override { return std::max(port_->threads(), 1U); }
  bool workers_read_objects() const override { return std::chrono::steady_clock::now() >= workers_read_objects_from_; }
  void note_lack_of_start() override { planner_.set_setback(Setback::kNoStart); }

  std::unique_ptr<BlockTask> submit(const BlockHead& head, const std::string& bytes) override {
    if (pipeline().can_grow()) grow();
    if (!work_.plan)
      work_.plan = port_->make_plan(stages_of_block(block_, pipeline(), work_.constants), pipeline().options);
    CellPtr cell = port_->submit(work_.plan, encoded_payload(head, bytes), Want::kHere);
    // The client cancels an optional task when workers are missing. `false` says that this task is no invitation.
    if (is_optional()) port_->make_optional(cell, false);
    return std::make_unique<Task>(shared_from_this(), std::move(cell));
  }

 private:
  using Setback = BlockPlanner::Setback;

  // A pipeline together with its encoding. Two of them do the same work for the same nodes if their identities are
  // equal.
  struct Work {
    std::shared_ptr<const BlockPipeline> pipeline;
    std::string constants = {};
    std::string identity = {};
    PlanPtr plan = {};
  };

  // The task of one block. It decodes the report once, and makes a BlockOutput of each part that the source claims.
  class Task final : public BlockTask {
   public:
    Task(std::shared_ptr<ClusterExecutor> executor, CellPtr cell)
        : executor_(std::move(executor)), cell_(std::move(cell)) {}
    ~Task() override {
      if (!cell_->settled()) cancel_all(executor_->port_, {cell_});
    }
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;

    bool is_ready() const override { return cell_->settled(); }
    void when_ready(absl::AnyInvocable<void()> then) override { cell_->watch(std::move(then)); }

    // Decodes and checks the worker's answer. If the task has failed or the answer is invalid, the report is empty,
    // which makes the source read the whole block itself. A failed optional task also stops further blocks until an
    // invitation succeeds.
    const BlockReport& report() override {
      if (report_) return *report_;
      if (cell_->outcome().error && executor_->is_optional()) {
        executor_->lacks_workers_ = true;
        executor_->planner_.set_lacks_workers(true);
      } else if (cell_->outcome().error) {
        executor_->planner_.set_setback(Setback::kFailedTask);
      }
      Decoder in(cell_->outcome().bytes());
      if (cell_->outcome().error || !in.read(report_.emplace()) || !in.view(results_)) return report_.emplace();
      if (!report_->storage_error.empty()) executor_->note_storage_error(report_->storage_error);
      std::size_t size = results_.size();
      std::uint64_t records = 1;
      for (const BlockReport::Part& part : report_->parts) {
        if (part.result_bytes > size) return report_.emplace();
        size -= part.result_bytes;
        records += part.records;
      }
      each_ = Duration(report_->nanoseconds) / std::max<std::uint64_t>(records, 1);
      executor_->planner_.set_setback(has_many_bad_records(*report_) ? Setback::kBadRecords : Setback::kNone);
      return *report_;
    }

    bool claim(std::size_t index) override {
      const BlockReport::Part& part = report().parts.at(index);
      const std::string_view results = results_.substr(0, part.result_bytes);
      results_.remove_prefix(results.size());
      Decoder in(results);
      try {
        claimed_ = std::make_shared<BlockOutput>(
            BlockOutput::Block{pipeline_, cell_, each_, part.first_line, part.lines}, 0, pipeline_->steps.size(), in);
      } catch (const Unavailable&) {  // The source reads the part, as after a report that cannot be decoded.
        return false;
      }
      return claimed_->claim_sinks();
    }

    void push(std::size_t index, OriginId origin, Delivery& delivery) override {
      executor_->planner_.count_records_of_block(report().parts.at(index).records);
      std::exchange(claimed_, nullptr)->send(executor_->source_, origin, delivery);
    }

   private:
    const std::shared_ptr<ClusterExecutor> executor_;
    const std::shared_ptr<const BlockPipeline> pipeline_ = executor_->work_.pipeline;
    const CellPtr cell_;
    std::optional<BlockReport> report_;
    std::string_view results_;  // These bytes belong to the parts that were not claimed yet.
    std::shared_ptr<BlockOutput> claimed_;
    // The worker has needed this time for each record.
    Duration each_{};
  };

  // A stream without a function also works without workers.
  bool is_optional() const { return !pipeline().has_stages; }

  // Submits an invitation, or takes the result of the last one. The cluster uploads programs and launches workers only
  // when a task waits. So an empty block waits, and its result shows that workers are ready.
  void invite() {
    if (invitation_ && !invitation_->settled()) return;
    const TimePoint now = std::chrono::steady_clock::now();
    if (invitation_) {
      lacks_workers_ = invitation_->outcome().error != nullptr;
      if (lacks_workers_) next_invitation_ = now + kBetweenFailedInvitations;
      return withdraw();
    }
    if (now < next_invitation_) return;
    std::vector<Stage> stages = stages_of_block(block_, pipeline(), work_.constants);
    stages.front().node = 0;  // The stream does not wait for this task.
    invitation_ =
        port_->submit(port_->make_plan(std::move(stages)), encoded_payload(BlockHead(), std::string()), Want::kHere);
    port_->make_optional(invitation_, true);
  }

  void note_storage_error(const std::string& error) {
    if (!workers_read_objects()) return;
    workers_read_objects_from_ = std::chrono::steady_clock::now() + kAfterStorageError;
    client::log().warn(
        "for a minute, the client reads the objects of '{}' itself, which is slower. Each worker needs its own "
        "settings for S3 and a connection to it, but one reports: {}",
        source_.name(), error);
  }

  // Logs why an invitation has failed, unless it was cancelled or the same reason was logged last time.
  void log_refusal(const Cell& invitation) {
    if (!invitation.outcome().error) return;
    try {
      std::rethrow_exception(invitation.outcome().error);
    } catch (const TaskCancelled&) {
      return;
    } catch (const std::exception& error) {
      if (std::exchange(refusal_, error.what()) != error.what())
        client::log().warn("the client parses its files itself: {}", refusal_);
    }
  }

  // Asks the nodes for their steps, and encodes the plan for the workers. The identity also has the ids of the nodes,
  // so that a replaced node counts as other work.
  Work find_work() const {
    Work work{
        std::make_shared<const BlockPipeline>(BlockPipeline::after(scatter_, setup_.tail, block_.module, *port_))};
    BlockPlan plan;
    encode_code(reinterpret_cast<const void*>(setup_.setup_from), plan.parser);
    setup_.describe(plan.parser);
    plan.shows_elements = samples_of(scatter_) != nullptr;
    plan.file_name = setup_.file_name.offset;
    for (const Stage& stage : work.pipeline->stages())
      plan.stages.push_back({stage.module, stage.offset, stage.function, stage.signature, stage.constants});
    for (const auto& step : work.pipeline->steps) {
      plan.steps.push_back(step->sent);
      encode(step->life->id(), work.identity);
    }
    encode(plan, work.constants);
    work.identity += work.constants;
    return work;
  }

  // Uses a longer pipeline for the next tasks. The earlier tasks stay valid. If the graph has changed too, it does
  // nothing, because the source then asks for another executor.
  void grow() {
    try {
      Work more = find_work();
      if (shape_.has_changed() || more.pipeline->steps.empty()) return;
      work_ = std::move(more);
      log_plan();
    } catch (const std::runtime_error&) {  // The client keeps doing the work of the further steps.
      return;
    }
  }

  const PortPtr port_;
  NodeBase& source_;
  const FileSetup& setup_;
  Scatter& scatter_;
  BlockPlanner& planner_;
  // This stage names the registered task that reads a block (block_task.hpp).
  const Stage block_;
  // It tells whether edges have changed since the construction, or since the last is_current().
  ShapeWatch shape_ = ShapeWatch::from_now();
  Work work_;
  bool lacks_workers_ = false;  // This stays true until an invitation succeeds.
  CellPtr invitation_;
  TimePoint next_invitation_;
  TimePoint workers_read_objects_from_ = TimePoint::min();
  std::string refusal_;  // This is the last refusal that was logged.
};

}  // namespace

absl::StatusOr<std::shared_ptr<BlockExecutor>> make_block_executor(const ExecutorParts& parts,
                                                                   std::shared_ptr<BlockExecutor> before) {
  absl::StatusOr<Stage> block = make_stage(*parts.scatter.entry_for_blocks(), "");
  if (!block.ok()) return absl::FailedPreconditionError("");  // Workers cannot run the block, and no remedy is known.
  block->node = parts.scatter.life()->id();
  try {
    if (before && static_cast<ClusterExecutor&>(*before).is_current(parts.source)) return before;
    auto executor = std::make_shared<ClusterExecutor>(parts, *std::move(block));
    if (executor->pipeline().steps.empty()) return absl::FailedPreconditionError(executor->pipeline().obstacle);
    executor->log_plan();
    return executor;
  } catch (const std::runtime_error& error) {  // Some code is in a module without a build-id.
    return absl::FailedPreconditionError(error.what());
  }
}

}  // namespace penstock::detail
