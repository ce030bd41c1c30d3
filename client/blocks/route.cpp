#include "client/blocks/route.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include "client/blocks/parcel.hpp"
#include "client/streams/remote_nodes.hpp"
#include "client/streams/remote_outcome.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"

namespace penstock::detail {
namespace {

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

  const BlockPipeline& pipeline() const { return *work_.pipeline; }
  // Whether the nodes still need the same work.
  bool is_current(const NodeBase& source) {
    shape_ = shape_version();
    return &source == &source_ && find_work().identity == work_.identity;
  }

  // A stream without a function also works without workers.
  bool is_suitable() const override {
    if (pipeline().stages.empty() && port_->threads() == 0) return false;
    return block_sizes().suit_all_streams || scatter_.gate()->suits_blocks();
  }
  std::size_t threads() const override { return std::max(port_->threads(), 1U); }

  std::unique_ptr<BlockTask> submit(const BlockHead& head, const std::string& bytes) override {
    if (pipeline().can_grow()) grow();
    if (!work_.plan)
      work_.plan = port_->make_plan(stages_of_block(block_, pipeline(), work_.constants), pipeline().options);
    return std::make_unique<Task>(shared_from_this(),
                                  port_->submit(work_.plan, encoded_payload(head, bytes), Want::kHere));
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
      Decoder in(cell_->outcome().bytes());
      std::size_t size = 0;
      if (cell_->outcome().error || !in.read(report_.emplace()) || !in.length(size, 1) || !in.take(size, results_))
        return report_.emplace();
      std::uint64_t records = 1;
      for (const BlockReport::Part& part : report_->parts) {
        if (part.result_bytes > size) return report_.emplace();
        size -= part.result_bytes;
        records += part.records;
      }
      each_ = Duration(report_->nanoseconds) / std::max<std::uint64_t>(records, 1);
      return *report_;
    }

    void push(std::size_t index, Delivery& delivery) override {
      const BlockReport::Part& part = report().parts.at(index);
      const std::string_view results = results_.substr(0, part.result_bytes);
      results_.remove_prefix(results.size());
      route_->scatter_.count_records_of_block(part.records);
      Decoder in(results);
      std::make_shared<const Parcel>(Parcel::Block{pipeline_, cell_, each_}, 0, pipeline_->steps.size(), in)
          ->send(route_->source_, delivery);
    }

   private:
    const std::shared_ptr<Route> route_;
    const std::shared_ptr<const BlockPipeline> pipeline_ = route_->work_.pipeline;
    const CellPtr cell_;
    std::optional<BlockReport> report_;
    std::string_view results_;  // of the parts that were not pushed
    Duration each_{};
  };

  Work find_work() const {
    Work work{
        std::make_shared<const BlockPipeline>(BlockPipeline::after(scatter_, setup_.tail, block_.module, *port_))};
    BlockPlan plan;
    encode_code(reinterpret_cast<const void*>(setup_.setup_from), plan.parser);
    setup_.describe(plan.parser);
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
      if (Work more = find_work(); shape_ == shape_version() && !more.pipeline->steps.empty()) work_ = std::move(more);
    } catch (const std::runtime_error&) {  // the client keeps looking the rows up
      return;
    }
  }

  const PortPtr port_;
  NodeBase& source_;
  const FileSetup& setup_;
  Scatter& scatter_;
  const Stage block_;
  std::uint64_t shape_ = shape_version();
  Work work_;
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
