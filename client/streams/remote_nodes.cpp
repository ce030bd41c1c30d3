#include "client/streams/remote_nodes.hpp"

#include <algorithm>
#include <utility>

#include "client/log.hpp"
#include "client/streams/outage_waits.hpp"
#include "client/streams/remote_outcome.hpp"
#include "client/streams/unfinished_elements.hpp"
#include "client/streams/unneeded.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/graph/errors/error_origins.hpp"
#include "runtime/graph/errors/missing_elements.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/monitor/element_samples.hpp"

namespace penstock::detail {
namespace {

// The options of a task that consists of several stages. Their `worker`, `resources` and `threads` are equal: see belongs_to().
TaskOptions merged(const TaskOptions& a, const TaskOptions& b) {
  TaskOptions both = a;
  both.retries = std::max(a.retries, b.retries);
  both.pause = std::max(a.pause, b.pause);
  // 0 means that the stage has no preference. Otherwise the smaller batch counts.
  both.batch = a.batch == 0 || b.batch == 0 ? std::max(a.batch, b.batch) : std::min(a.batch, b.batch);
  both.priority = std::max(a.priority, b.priority);
  both.grace = std::max(a.grace, b.grace);
  both.timeout = a.timeout + b.timeout;
  // A stage with the default has no preference.
  const Interval usual = TaskOptions().save_every;
  both.save_every = a.save_every == usual   ? b.save_every
                    : b.save_every == usual ? a.save_every
                                            : std::min(a.save_every, b.save_every);
  return both;
}

CellPtr submit_after(const PortPtr& port, const CellPtr& before, const PlanPtr& plan, Want want,
                     const Shared<NodeLife>& gather);

// Submits the plan on the outcome of one element or a run.
CellPtr submit_on(const PortPtr& port, const CellPtr& settled, const PlanPtr& plan, Want want,
                  const Shared<NodeLife>& gather) {
  const Outcome& outcome = settled->outcome();
  if (outcome.error || is_dropped(outcome)) return settled;
  if (!outcome.many) return waiting_out(port, port->submit(plan, Encoded(outcome), want), want, gather);
  if (outcome.many->parts.empty()) return waiting_out(port, port->submit_run(plan, *outcome.many, want), want, gather);
  RunBuilder all(nullptr, {}, 0);
  for (const Run::Part& part : outcome.many->parts)
    all.add(part.elements, submit_after(port, part.cell, plan, want, gather));
  return all.take();
}

// The same, when the earlier task has finished.
CellPtr submit_after(const PortPtr& port, const CellPtr& before, const PlanPtr& plan, Want want,
                     const Shared<NodeLife>& gather) {
  before->is_input.store(true, std::memory_order_release);
  if (before->settled()) return submit_on(port, before, plan, want, gather);
  auto result = std::make_shared<Cell>();
  result->follow(before);
  before->watch([port, before, plan, want, gather, result] {
    if (result->settled()) return;  // cancelled
    const CellPtr cell = submit_on(port, before, plan, want, gather);
    result->follow(cell);
    if (result->settled()) cancel_all(port, {cell});
    cell->watch([cell, result] { result->settle(cell->outcome()); });
  });
  return result;
}

// Like here(), but also for the elements of a run that have become tasks of their own.
CellPtr all_here(const PortPtr& port, const CellPtr& cell, std::size_t elements) {
  if (elements == 1) return here(port, cell);
  auto result = std::make_shared<Cell>();
  result->follow(cell);
  cell->watch([port, cell, result] {
    const Outcome& outcome = cell->outcome();
    if (outcome.error || outcome.many->parts.empty()) return result->settle(outcome);
    RunBuilder all(nullptr, {}, 0);
    for (const Run::Part& part : outcome.many->parts) all.add(part.elements, all_here(port, part.cell, part.elements));
    forward(all.take(), result);
  });
  return result;
}

// Reports the errors of elements whose results nothing uses.
void report_errors(Ticket ticket, const CellPtr& cell, const Shared<NodeLife>& life, const Shared<Graph>& graph,
                   const std::shared_ptr<Loop>& loop) {
  cell->watch([ticket = std::move(ticket), cell, life, graph, loop]() mutable {
    const std::vector<Run::Part> parts = parts_of(cell, ticket.size());
    for (const Run::Part& part : parts) report_errors(ticket.take(part.elements), part.cell, life, graph, loop);
    if (!parts.empty()) return;
    ticket.observe(cell->outcome());
    if (!cell->outcome().error && !ticket.has_token()) return;
    // The error handler and the callbacks of tokens may block, which the thread of the connection must not.
    loop->post([last = std::move(ticket), cell, life, graph] {
      const std::exception_ptr& error = cell->outcome().error;
      if (!error) return;
      const NodePtr node = life->pin();
      node ? report_loose_error(*node, last, error) : graph->report(error);
    });
  });
}

// Flatten handles the results of several elements of a run together, until they have this size.
constexpr std::size_t kFlattenedBytes = std::size_t{32} << 10;
// The same for the elements before a window. Each of them may complete a large one, so they are few.
constexpr std::size_t kWindowedAtOnce = 64;

}  // namespace

CellPtr settle_later(const PortPtr& port, RemoteElement& element, Want want) {
  const PlanPtr plan = std::move(element.plan);
  CellPtr cell = std::move(element.cell);
  Payload bytes = std::exchange(element.bytes, {});
  const Shared<NodeLife> gather = std::move(element.waits_for);
  if (plan && cell) return submit_after(port, cell, plan, want, gather);
  if (plan) return waiting_out(port, port->submit(plan, std::move(bytes), want), want, gather);
  if (!cell) return std::make_shared<Cell>(outcome_of(std::move(bytes)));
  return want == Want::kHere ? all_here(port, cell, element.ticket.size()) : cell;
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
  check_stream_options(options);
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
  report.rows.filtered = filtered_in_blocks_.count();
  if (facts().role == Role::kRemote) report.part = NodePart::kOfNext;  // it computes the keys of that node
  if (!life()->is_named()) report.name = function_;
}

// Whether this stage can run in one task with the others. That needs the same worker, resources and threads, and a
// timeout for both or for none. A saved() function has tasks of its own.
bool RemoteMapNode::belongs_to(const Plan& plan) {
  const MutexLock lock(mutex_);
  const TaskOptions& others = plan.options();
  return (others.timeout > Duration::zero()) == (options_.timeout > Duration::zero()) &&
         others.worker == options_.worker && others.resources == options_.resources &&
         others.threads == options_.threads && stage_.saved.name.empty() && plan.stages().front().saved.name.empty();
}

void RemoteMapNode::add_stage(RemoteElement& element) {
  if (keeps_inputs_.load(std::memory_order_relaxed)) element.input = input_of(element);
  if (element.plan && !belongs_to(*element.plan)) element.cell = settle_later(port_, element, Want::kAnywhere);
  element.plan = extended(element.plan);
  if (Shared<NodeLife> gather = waiting_gather()) element.waits_for = std::move(gather);
}

void RemoteMapNode::receive(RemoteElement element, Delivery& delivery) {
  add_stage(element);
  const std::size_t branches = downstreams().count();
  // Branches share one task up to here. Without any, the element still counts as in flight.
  if (branches != 1) element.cell = settle_later(port_, element, Want::kAnywhere);
  if (loose_end_.is_needed(branches)) return loose_end_.add(std::move(element));
  if (branches == 0) return report_errors(std::move(element.ticket), element.cell, life(), graph(), port_->loop());
  push_down(std::move(element), delivery);
}

void RemoteMapNode::mark_now(Mark mark, Delivery& delivery) {
  if (loose_end_.is_needed(downstreams().count())) return loose_end_.add(mark, hold_of(mark, *this, delivery));
  Operator::mark_now(mark, delivery);
}

// ---- hop ----------------------------------------------------------------------------------------

void RemoteHopNode::receive(RemoteElement element, Delivery& delivery) {
  if (is_unneeded()) return drop_unneeded(*this, port_, std::move(element.ticket), std::move(element.cell));
  element.cell = settle_later(port_, element, Want::kAnywhere);
  Reservation all = sequence_->reserve(element.ticket.size());
  port_->loop()->post(
      while_alive([this, element = std::move(element), all = std::move(all), held = delivery.hold()]() mutable {
        const std::size_t elements = element.ticket.size();
        for (CellPtr& cell : elements == 1 ? std::vector{element.cell} : cells_of_each(element.cell, elements)) {
          const Reservation reservation = all.take(1);
          if (is_unneeded()) {
            drop_unneeded(*this, port_, element.ticket.take(1), std::move(cell));
            continue;
          }
          if (const auto before = watermarks_.before(element.ticket, *this)) pass_down(*before, held);
          const WithStamp own(held, elements == 1 && held.token() ? held.stamp() : element.ticket.stamp());
          push_down(RemoteElement{element.ticket.take(1), {}, std::move(cell), nullptr}, held);
        }
      }));
}

void RemoteHopNode::report(NodeReport& report) const { report.part = NodePart::kOfNext; }

void RemoteHopNode::mark_now(Mark mark, Delivery& delivery) {
  Reservation reserved = mark.is_probe() ? Reservation() : sequence_->reserve(1);
  port_->loop()->post(
      while_alive([this, mark, reserved = std::move(reserved), held = hold_of(mark, *this, delivery)]() mutable {
        const Reservation reservation = std::move(reserved);
        pass_down(mark, held);
      }));
}

// ---- settled ------------------------------------------------------------------------------------

void BeforeLocal::push_around(const Ticket& ticket, CellPtr failed, Delivery& delivery) {
  note_passing_error(*this, failed->outcome().error, delivery);
  outages_.see(*this, failed->outcome().error);
  const std::int64_t barrier_before = snapshotter() != nullptr ? snapshotter()->last_barrier() : 0;
  auto push = [this, barrier_before,
               failure = RemoteElement{ticket, {}, std::move(failed), nullptr}](Delivery& own) mutable {
    if (feeds_zip_) note_missing_element(*this, own, /*has_its_turn=*/true);
    // The barrier of another input of a join may have passed already, and nothing records this way.
    NodeBase& after = around_->node();
    if (snapshotter() != nullptr)
      after.snapshotter()->abort_since(barrier_before, "a failed element was in flight to '" + after.name() + "'");
    around_->push_down(std::move(failure), own);
  };
  run_in_sequence(*this, std::move(push), delivery);
}

void BeforeLocal::report(NodeReport& report) const {
  InOrder::report(report);
  report.part = NodePart::kOfNext;
}

void RemoteSettledNode::emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) {
  if (goes_around(cell->outcome())) return push_around(ticket, cell, delivery);
  if (cell->outcome().error) note_passing_error(*this, cell->outcome().error, delivery);
  push_down(RemoteElement{held(ticket), {}, cell, nullptr}, delivery);
}

// A watermark may lie between two elements with times.
std::size_t RemoteSettledNode::at_once(const Ticket& ticket, Values values) const {
  return assemble_ == nullptr || ticket.stamp().time != kUntimed ? 1 : std::min(values.size(), kWindowedAtOnce);
}

void RemoteSettledNode::emit_values(const Ticket& ticket, Values values, const CellPtr& owner, Delivery& delivery) {
  if (values.size() == 1) return InOrder::emit_values(ticket, values, owner, delivery);
  const auto push = [&] {
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (values[i].empty()) continue;  // dropped
      const WithStamp own(delivery, ticket.stamp(i));
      guarded(*this, delivery, [&] { InOrder::emit_values({}, values.subspan(i, 1), owner, delivery); });
    }
  };
  assemble_->gather_run(push, delivery);
}

// ---- flatten ------------------------------------------------------------------------------------

void RemoteFlattenNode::emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) {
  if (cell->outcome().error) return push_down(RemoteElement{ticket, {}, cell, nullptr}, delivery);
  const std::string_view bytes = cell->outcome().bytes();
  emit_values(ticket, {&bytes, 1}, cell, delivery);
}

void RemoteFlattenNode::report(NodeReport& report) const {
  InOrder::report(report);
  report.part = NodePart::kOfPrevious;
}

std::size_t RemoteFlattenNode::at_once(const Ticket& /*ticket*/, Values values) const {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < values.size() && bytes < kFlattenedBytes;) bytes += values[count++].size();
  return count;
}

// Each value is an encoded FlattenOutput.
void RemoteFlattenNode::emit_values(const Ticket& ticket, Values values, const CellPtr& owner, Delivery& delivery) {
  const WithStamp none(delivery, {});  // each item has the stamp of its range
  std::vector<std::string_view> items;
  std::vector<Ticket::Element> elements;
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (values[i].empty()) continue;  // dropped
    Decoder in(values[i]);
    std::size_t count = 0;
    if (in.length(count, sizeof(std::uint64_t)) && count == 0) note_dropped(*this);
    while (count > 0 && in.view(items.emplace_back())) --count;
    if (const std::string error = in.error(); !error.empty()) {
      items.resize(elements.size());
      push_items(std::exchange(items, {}), std::exchange(elements, {}), owner, delivery);
      push_down(
          {room_->admit(ticket.stamp(i), ticket.origin(i)), {}, failed_cell(bad_result("flatten", error)), nullptr},
          delivery);
    }
    elements.resize(items.size(), {ticket.stamp(i), ticket.origin(i)});
  }
  push_items(std::move(items), std::move(elements), owner, delivery);
  room_->wait(delivery);
}

void RemoteFlattenNode::push_items(std::vector<std::string_view> items, std::vector<Ticket::Element> elements,
                                   const CellPtr& owner, Delivery& delivery) {
  if (!items.empty()) push_new(room_->admit(std::move(elements)), std::move(items), owner, delivery);
}

// ---- keys ---------------------------------------------------------------------------------------

void RemoteUnkeyNode::report(NodeReport& report) const { report.part = NodePart::kOfPrevious; }

void RemoteKeyNode::emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) {
  KeyedOutput output;
  if (auto error = read(cell->outcome(), "key", output)) {
    return push_around(ticket, failed_cell(std::move(error)), delivery);
  }
  if (ElementObserver* const samples = samples_of(*this))
    samples->count_encoded_key(output.key, form().key_signature, 1);
  auto value = std::make_shared<Cell>(Outcome{std::move(output.value), nullptr, {}});
  push_down(KeyedElement{std::move(output.key), {held(ticket), {}, std::move(value), nullptr}}, delivery);
}

}  // namespace penstock::detail
