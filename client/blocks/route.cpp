#include "client/blocks/route.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include "client/blocks/parcel.hpp"
#include "client/log.hpp"
#include "client/streams/remote_nodes.hpp"
#include "client/streams/remote_outcome.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/task_error.hpp"
#include "runtime/monitor/element_samples.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"

namespace penstock::detail {
namespace {

constexpr std::chrono::seconds kBetweenFailedInvitations{10};

// The plan has a stage for each function, so that the dashboard shows their figures. The first one does all the work.
std::vector<Stage> stages_of_block(const Stage& block, const BlockPipeline& pipeline, std::string constants) {
  std::vector<Stage> stages(std::max<std::size_t>(pipeline.stages.size(), 1), block);
  stages.front().constants = std::move(constants);
  for (std::size_t i = 0; i < pipeline.stages.size(); ++i) {
    const Stage& own = pipeline.stages[i];
    stages[i].function = own.function;
    stages[i].name = own.name;
    stages[i].node = own.node;
    stages[i].uses = own.uses;
  }
  return stages;
}

// Its constructor and is_current() throw like BlockPipeline::after().
class Route final : public BlockRoute, public std::enable_shared_from_this<Route> {
 public:
  Route(PortPtr port, NodeBase& source, const FileSetup& setup, Scatter& scatter, Stage block)
      : port_(std::move(port)),
        source_(source),
        setup_(setup),
        scatter_(scatter),
        block_(std::move(block)),
        work_(find_work()) {}
  ~Route() override { withdraw(); }
  Route(const Route&) = delete;
  Route& operator=(const Route&) = delete;

  const BlockPipeline& pipeline() const { return *work_.pipeline; }
  // Whether the nodes still need the same work.
  bool is_current(const NodeBase& source) {
    shape_.take_change();
    return &source == &source_ && find_work().identity == work_.identity;
  }

  bool is_suitable() override {
    if (!block_sizes().suit_all_streams && !scatter_.gate()->suits_blocks()) return false;
    lacks_workers_ = is_optional() && (lacks_workers_ || port_->threads() == 0);
    if (lacks_workers_) invite();
    scatter_.set_lacks_workers(lacks_workers_);
    return !lacks_workers_;
  }
  void withdraw() override {
    if (const CellPtr cell = std::exchange(invitation_, nullptr))
      cell->settled() ? log_refusal(*cell) : cancel_all(port_, {cell});
  }
  std::size_t threads() const override { return std::max(port_->threads(), 1U); }

  std::unique_ptr<BlockTask> submit(const BlockHead& head, const std::string& bytes) override {
    if (pipeline().can_grow()) grow();
    if (!work_.plan)
      work_.plan = port_->make_plan(stages_of_block(block_, pipeline(), work_.constants), pipeline().options);
    CellPtr cell = port_->submit(work_.plan, encoded_payload(head, bytes), Want::kHere);
    if (is_optional()) port_->make_optional(cell, false);
    return std::make_unique<Task>(shared_from_this(), std::move(cell));
  }

 private:
  struct Work {
    std::shared_ptr<const BlockPipeline> pipeline;
    std::string constants = {};
    std::string identity = {};
    PlanPtr plan = {};
  };

  class Task final : public BlockTask {
   public:
    Task(std::shared_ptr<Route> route, CellPtr cell) : route_(std::move(route)), cell_(std::move(cell)) {}
    ~Task() override {
      if (!cell_->settled()) cancel_all(route_->port_, {cell_});
    }
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;

    bool is_ready() const override { return cell_->settled(); }
    void when_ready(absl::AnyInvocable<void()> then) override { cell_->watch(std::move(then)); }

    const BlockReport& report() override {
      if (report_) return *report_;
      if (cell_->outcome().error && route_->is_optional()) {
        route_->lacks_workers_ = true;
        route_->scatter_.set_lacks_workers(true);
      }
      Decoder in(cell_->outcome().bytes());
      if (cell_->outcome().error || !in.read(report_.emplace()) || !in.view(results_)) return report_.emplace();
      std::size_t size = results_.size();
      std::uint64_t records = 1;
      for (const BlockReport::Part& part : report_->parts) {
        if (part.result_bytes > size) return report_.emplace();
        size -= part.result_bytes;
        records += part.records;
      }
      each_ = Duration(report_->nanoseconds) / std::max<std::uint64_t>(records, 1);
      return *report_;
    }

    bool claim(std::size_t index) override {
      const BlockReport::Part& part = report().parts.at(index);
      const std::string_view results = results_.substr(0, part.result_bytes);
      results_.remove_prefix(results.size());
      Decoder in(results);
      try {
        claimed_ = std::make_shared<Parcel>(Parcel::Block{pipeline_, cell_, each_, part.first_line, part.lines}, 0,
                                            pipeline_->steps.size(), in);
      } catch (const Unavailable&) {  // like a report that cannot be decoded
        return false;
      }
      return claimed_->claim_sinks();
    }

    void push(std::size_t index, OriginId origin, Delivery& delivery) override {
      route_->scatter_.count_records_of_block(report().parts.at(index).records);
      std::exchange(claimed_, nullptr)->send(route_->source_, origin, delivery);
    }

   private:
    const std::shared_ptr<Route> route_;
    const std::shared_ptr<const BlockPipeline> pipeline_ = route_->work_.pipeline;
    const CellPtr cell_;
    std::optional<BlockReport> report_;
    std::string_view results_;  // of the parts that were not claimed
    std::shared_ptr<Parcel> claimed_;
    Duration each_{};
  };

  // A stream without a function also works without workers.
  bool is_optional() const { return pipeline().stages.empty(); }

  // Uploads and launchers begin only when a task waits. So an empty block waits, and its result shows that workers are ready.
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
    stages.front().node = 0;  // the stream does not wait for it
    invitation_ =
        port_->submit(port_->make_plan(std::move(stages)), encoded_payload(BlockHead(), std::string()), Want::kHere);
    port_->make_optional(invitation_, true);
  }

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

  Work find_work() const {
    Work work{
        std::make_shared<const BlockPipeline>(BlockPipeline::after(scatter_, setup_.tail, block_.module, *port_))};
    BlockPlan plan;
    encode_code(reinterpret_cast<const void*>(setup_.setup_from), plan.parser);
    setup_.describe(plan.parser);
    plan.shows_elements = samples_of(scatter_) != nullptr;
    plan.file_name = setup_.file_name.offset;
    for (const Stage& stage : work.pipeline->stages)
      plan.stages.push_back({stage.module, stage.offset, stage.function, stage.signature, stage.constants});
    for (const BlockPipeline::Step& step : work.pipeline->steps) {
      plan.steps.push_back(step);
      encode(step.node->id(), work.identity);
    }
    encode(plan, work.constants);
    work.identity += work.constants;
    return work;
  }

  // The earlier tasks stay valid, unless the graph has changed too. Then the source asks for another route.
  void grow() {
    try {
      if (Work more = find_work(); !shape_.has_changed() && !more.pipeline->steps.empty()) work_ = std::move(more);
    } catch (const std::runtime_error&) {  // the client keeps looking the rows up
      return;
    }
  }

  const PortPtr port_;
  NodeBase& source_;
  const FileSetup& setup_;
  Scatter& scatter_;
  const Stage block_;
  ShapeWatch shape_ = ShapeWatch::from_now();
  Work work_;
  bool lacks_workers_ = false;  // until an invitation succeeds
  CellPtr invitation_;
  TimePoint next_invitation_;
  std::string refusal_;  // the last one in the log
};

}  // namespace

std::shared_ptr<BlockRoute> find_block_route(NodeBase& source, const FileSetup& setup, Scatter& scatter,
                                             const PortPtr& port, std::shared_ptr<BlockRoute> before,
                                             std::string& obstacle) {
  const TaskEntry* const entry = scatter.entry_for_blocks();
  if (entry == nullptr || !feeds_only(source, scatter)) return nullptr;
  absl::StatusOr<Stage> block = make_stage(*entry, "");
  if (!block.ok()) return nullptr;
  block->node = scatter.life()->id();
  try {
    if (before && static_cast<Route&>(*before).is_current(source)) return before;
    auto route = std::make_shared<Route>(port, source, setup, scatter, *std::move(block));
    if (!route->pipeline().steps.empty()) return route;
    obstacle = route->pipeline().obstacle;
    return nullptr;
  } catch (const std::runtime_error& error) {  // some code is in a module without a build-id
    obstacle = error.what();
    return nullptr;
  }
}

}  // namespace penstock::detail
