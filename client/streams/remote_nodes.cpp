#include "client/streams/remote_nodes.hpp"

#include <algorithm>
#include <utility>

#include "client/streams/remote_outcome.hpp"
#include "penstock/detail/graph/graph_report.hpp"

namespace penstock::detail {
namespace {

// The options of a task that consists of several stages. Their `worker` and `resources` are equal: see belongs_to().
TaskOptions merged(const TaskOptions& a, const TaskOptions& b) {
  TaskOptions both = a;
  both.retries = std::max(a.retries, b.retries);
  both.pause = std::max(a.pause, b.pause);
  // 0 means that the stage has no preference. Otherwise the smaller batch counts.
  both.batch = a.batch == 0 || b.batch == 0 ? std::max(a.batch, b.batch) : std::min(a.batch, b.batch);
  both.priority = std::max(a.priority, b.priority);
  both.grace = std::max(a.grace, b.grace);
  both.timeout = a.timeout + b.timeout;
  return both;
}

// Submits the plan on the value of an earlier task when that has finished.
CellPtr submit_after(const PortPtr& port, const CellPtr& before, PlanPtr plan, Want want) {
  auto result = std::make_shared<Cell>();
  result->follow(before);
  before->watch([port, before, plan = std::move(plan), want, result] {
    const Outcome& outcome = before->outcome();
    if (result->settled()) return;  // cancelled
    if (outcome.error || is_dropped(outcome)) return result->settle(outcome);
    auto cell = port->submit(plan, Encoded(outcome), want);
    result->follow(cell);
    if (result->settled()) port->cancel(cell);
    cell->watch([cell, result] { result->settle(cell->outcome()); });
  });
  return result;
}

}  // namespace

CellPtr settle_later(const PortPtr& port, RemoteElement element, Want want) {
  if (!element.plan) {
    if (element.cell) return want == Want::kHere ? here(port, element.cell) : std::move(element.cell);
    return std::make_shared<Cell>(outcome_of(std::move(element.bytes)));
  }
  if (!element.cell) return port->submit(element.plan, std::move(element.bytes), want);
  return submit_after(port, element.cell, std::move(element.plan), want);
}

// ---- map ----------------------------------------------------------------------------------------

PlanPtr RemoteMapNode::extended(const PlanPtr& plan) {
  const MutexLock lock(mutex_);
  if (last_out_ && last_in_ == plan) return last_out_;
  auto stages = plan ? plan->stages() : std::vector<Stage>{};
  stages.push_back(stage_);
  last_in_ = plan;
  last_out_ = port_->make_plan(std::move(stages), plan ? merged(plan->options(), options_) : options_);
  return last_out_;
}

void RemoteMapNode::set_options(TaskOptions options) {
  check_options(options);
  const MutexLock lock(mutex_);
  options_ = options;
  last_in_ = last_out_ = nullptr;
}

void RemoteMapNode::set_name(std::string name) {
  {
    const MutexLock lock(mutex_);
    stage_.name = name;
    last_in_ = last_out_ = nullptr;
  }
  NodeBase::set_name(std::move(name));
}

void RemoteMapNode::report(NodeReport& report) const {
  report.on_workers = true;
  if (name() == kind()) report.node.name = function_;
}

// Whether this stage can run in one task with the others. That needs the same worker and resources, and a timeout for
// both or for none.
bool RemoteMapNode::belongs_to(const Plan& plan) {
  const MutexLock lock(mutex_);
  const TaskOptions& others = plan.options();
  return (others.timeout > Duration::zero()) == (options_.timeout > Duration::zero()) &&
         others.worker == options_.worker && others.resources == options_.resources;
}

void RemoteMapNode::receive(RemoteElement element, Delivery& delivery) {
  if (element.plan && !belongs_to(*element.plan)) {
    auto ticket = element.ticket;
    element = {std::move(ticket), {}, settle_later(port_, std::move(element), Want::kAnywhere), nullptr};
  }
  element.plan = extended(element.plan);
  const std::size_t branches = downstreams().count();
  if (branches == 0) return run_for_its_effect(std::move(element));
  if (branches > 1) {
    // The branches share one task up to here.
    auto ticket = element.ticket;
    element = {std::move(ticket), {}, settle_later(port_, std::move(element), Want::kAnywhere), nullptr};
  }
  push_down(std::move(element), delivery);
}

// Nothing uses the result, but the element counts as in flight and its error is reported.
void RemoteMapNode::run_for_its_effect(RemoteElement element) {
  auto ticket = element.ticket;
  auto cell = settle_later(port_, std::move(element), Want::kAnywhere);
  cell->watch([cell, graph = graph(), ticket = std::move(ticket)] {
    observe(ticket, cell->outcome());
    if (cell->outcome().error) graph->report(cell->outcome().error);
  });
}

// ---- hop ----------------------------------------------------------------------------------------

void RemoteHopNode::receive(RemoteElement element, Delivery& delivery) {
  auto ticket = element.ticket;
  auto cell = settle_later(port_, std::move(element), Want::kAnywhere);
  port_->loop()->post(
      while_alive([this, ticket = std::move(ticket), cell = std::move(cell), held = delivery.hold()]() mutable {
        push_down(RemoteElement{std::move(ticket), {}, std::move(cell), nullptr}, held);
      }));
}

void RemoteHopNode::mark_now(Mark mark, Delivery& delivery) {
  port_->loop()->post(while_alive([this, mark, held = delivery.hold()]() mutable { pass_down(mark, held); }));
}

// ---- settled ------------------------------------------------------------------------------------

void RemoteSettledNode::emit_settled(const TicketPtr& ticket, const CellPtr& cell, Delivery& delivery) {
  if (goes_around(cell->outcome())) return push_around(ticket, cell, delivery);
  push_down(RemoteElement{held(ticket), {}, cell, nullptr}, delivery);
}

// ---- flatten ------------------------------------------------------------------------------------

void RemoteFlattenNode::emit_settled(const TicketPtr& ticket, const CellPtr& cell, Delivery& delivery) {
  FlattenOutput output;
  if (auto error = read(cell->outcome(), "flatten", output)) {
    return push_down(RemoteElement{ticket, {}, failed_cell(std::move(error)), nullptr}, delivery);
  }
  for (auto& item : output.items) {
    push_down(RemoteElement{room_->admit(delivery.stamp(), origin_of(ticket)), std::move(item), nullptr, nullptr},
              delivery);
  }
  room_->wait(delivery);
}

// ---- keys ---------------------------------------------------------------------------------------

void RemoteKeyNode::emit_settled(const TicketPtr& ticket, const CellPtr& cell, Delivery& delivery) {
  KeyedOutput output;
  if (auto error = read(cell->outcome(), "key", output)) {
    return push_around(ticket, failed_cell(std::move(error)), delivery);
  }
  auto value = std::make_shared<Cell>(Outcome{std::move(output.value), nullptr, {}});
  push_down(KeyedElement{std::move(output.key), {held(ticket), {}, std::move(value), nullptr}}, delivery);
}

}  // namespace penstock::detail
