#include "penstock/detail/in_order.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "client/blocks/block_output.hpp"
#include "client/blocks/block_results.hpp"
#include "client/log.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/outages.hpp"
#include "client/streams/remote_nodes.hpp"
#include "client/streams/remote_outcome.hpp"
#include "client/streams/scatter_gate.hpp"
#include "client/streams/unfinished_elements.hpp"
#include "client/streams/unneeded.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "runtime/base/exception_cast.hpp"
#include "runtime/graph/errors/missing_elements.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/graph/write_burst.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {
namespace {

// The number of elements that a node delivers before other handlers of the loop get their turn.
constexpr int kTurn = 256;
// A barrier first waits for a small part of the time between snapshots, so that it rarely overtakes short tasks.
constexpr int kWaitsOfBarrierInPeriod = 20;
constexpr Duration kLongestWaitOfBarrier = std::chrono::milliseconds{100};

// The result is equal for nodes whose errors arrive at one place. Each node has a sink of its own for a dead-letter file.
std::string destination_of_errors(const NodeBase& node) {
  const ErrorPolicy::Kind kind = node.life()->error_kind();
  if (kind != ErrorPolicy::Kind::kDeadLetter) return kind == ErrorPolicy::Kind::kSkip ? "nowhere" : "the graph";
  const MutexLock lock(shape_mutex());
  Inlet<Failure>* const letters = node.dead_letter();
  if (letters == nullptr) return "the graph";
  for (Upstreams* const next : inlets_after(letters->node())) {
    NodeReport report{};
    next->node().report(report);
    if (!report.dead_letter_file.empty()) return "the file " + report.dead_letter_file;
  }
  return "the node " + std::to_string(letters->node().life()->id());
}

}  // namespace

// All of them exist already, because distributed streams are built from their source on.
void each_scatter_before(NodeBase& last, absl::FunctionRef<void(Scatter&)> visit) {
  const auto is_scatter = [](NodeBase& node) { return node.facts().is_scatter; };
  for (const NodePtr& node : nodes_before(last, kOnlyStreams, is_scatter)) {
    if (is_scatter(*node)) visit(static_cast<Scatter&>(*node));
  }
}

void NewElementsOutlet::push_new(Ticket ticket, std::vector<std::string_view> values, std::shared_ptr<const void> owner,
                                 Delivery& delivery) {
  // Fewer values leave one by one, because the tasks of single elements can still share a batch.
  constexpr std::size_t kLeastNewRun = 16;
  const std::size_t count = values.size();
  if (count < kLeastNewRun) {
    for (const std::string_view value : values)
      push_down({ticket.take(1), std::string(value), nullptr, nullptr}, delivery);
    return;
  }
  count_more(count - 1);
  const RunScope run(count);
  push_down({std::move(ticket), {}, std::make_shared<Cell>(outcome_of(std::move(values), std::move(owner))), nullptr},
            delivery);
}

// The elements of the run that the node is delivering, or an element that waits for the watermark before it.
struct InOrder::Rest {
  OrderedQueue::Item run;
  std::atomic<std::size_t> elements{0};
  FilteredRows filtered;
  // While the run stands for the values of a block, this points to them. `decoded` is the result of decode_ahead().
  BlockValues* values = nullptr;
  std::size_t decoded = 0;
};

template class Receiver<InOrder, RemoteElement>;

InOrder::InOrder(NodeContext context, const char* kind, NodeFacts facts, PortPtr port, Order order, Want want)
    : NodeBase(std::move(context), Stateless{kind}, facts),
      port_(std::move(port)),
      want_(want),
      rest_(std::make_shared<Rest>()) {
  cannot_be_destroyed();
  queue_ = std::make_shared<OrderedQueue>(
      *this,
      [loop = this->context().domain->shared_loop(), pump = while_alive([this] { pump(); })] { loop->post(pump); },
      order);
}

InOrder::~InOrder() {
  cancel_all(port_, queue_->abandon());
  rest_->run = {};
}

std::size_t InOrder::in_flight() const { return queue_->size() + rest_->elements; }

std::int64_t InOrder::filtered_rows() const { return rest_->filtered.count(); }

void InOrder::report(NodeReport& report) const {
  rest_->filtered.report(report);
  report.rest = [queue = queue_, rest = rest_](NodeReport& to) {
    const OrderedQueue::Settled settled = queue->settled();
    const std::size_t of_run = rest->elements;
    (settled.can_leave || of_run > 0 ? to.ready : to.held) = settled.elements + of_run;
  };
}

void InOrder::receive(RemoteElement element, Delivery&) {
  submit_unfinished();
  queue_if_needed(*this, port_, *queue_, std::move(element), want_);
}

void InOrder::cancel_work() { drop_queued(*this, port_, *queue_); }

void InOrder::mark_now(Mark mark, Delivery& delivery) {
  submit_unfinished();
  if (unfinished_ && mark.is_barrier() && snapshotter()->may_overtake(mark)) let_overtake_soon(mark);
  queue_->push_mark(mark, hold_of(mark, *this, delivery));
}

void InOrder::let_overtake_soon(Mark barrier) {
  const Duration wait =
      std::min<Duration>(snapshotter()->coordinator().period() / kWaitsOfBarrierInPeriod, kLongestWaitOfBarrier);
  loop()->post(while_alive([this, barrier, wait] {
    loop()->call_at(loop()->now() + wait, while_alive([this, barrier] { queue_->let_overtake(barrier); }));
  }));
}

void InOrder::save_unfinished(SavedState& saved) {
  if (is_describing(saved)) unfinished_ = UnfinishedElements::before(*this);
  if (unfinished_) unfinished_->saves(saved);
}

// The loaded elements must come first, and the nodes upstream may have another loop than on_restored().
void InOrder::submit_unfinished() {
  if (!unfinished_) return;
  unfinished_->submit_loaded(
      [this](RemoteElement element) { queue_if_needed(*this, port_, *queue_, std::move(element), want_); });
}

void InOrder::pump() {
  const WriteBurst burst(loop());
  for (int turn = 0; turn < kTurn; ++turn) {
    if (rest_->run.cell) {
      if (rest_->values != nullptr) {
        if (!deliver_block_values()) return;
        break;
      }
      if (!deliver_of_run()) return;
      continue;
    }
    auto item = queue_->pop();
    if (!item) return;
    if (!item->cell && item->mark.is_watermark()) {
      if (!deliver_watermark(item->mark)) return;
    } else if (!item->cell) {
      if (unfinished_ && item->mark.is_barrier()) unfinished_->set_overtaken(queue_->take_overtaken());
      pass_down(item->mark, item->delivery);
    } else {
      item->ticket.observe(item->cell->outcome());
      rest_->run = *std::move(item);
      if (!deliver_of_run()) return;
    }
  }
  loop()->post(while_alive([this] { pump(); }));
}

bool InOrder::deliver_of_run() {
  OrderedQueue::Item& run = rest_->run;
  if (is_unneeded()) [[unlikely]] {
    rest_->elements = 0;
    drop_unneeded(*this, port_, std::exchange(run, {}).ticket, nullptr);
    return true;
  }
  if (const auto before = run.overtakes ? std::nullopt : watermarks_.before(run.ticket, *this)) {
    if (!deliver_watermark(*before)) return false;
  }
  if (!run.is_run()) {
    if ((rest_->values = run.ticket.block_values()) != nullptr) {
      rest_->elements = rest_->values->left();
      run.reservation.subdivide();
      return true;
    }
    OrderedQueue::Item one = std::exchange(run, {});
    if (BlockResults* const results = one.ticket.block_results())
      return deliver_one(one.ticket, [&](Delivery& d) { results->deliver(one.ticket, d); });
    if (!is_dropped(one.cell->outcome()))
      return deliver_one(one.ticket, [&](Delivery& d) { emit_settled(one.ticket, one.cell, d); });
    rest_->filtered.add(1);
    return true;
  }
  const Values left = run.values();
  const Values values = left.first(run.reservation ? 1 : at_once(run.ticket, left));
  const CellPtr last = values.size() == left.size() ? std::move(run.cell) : nullptr;
  Ticket ticket = run.ticket.take(values.size());
  const Reservation reservation = run.reservation.take(values.size());
  run.first += values.size();
  rest_->elements.store(left.size() - values.size(), std::memory_order_relaxed);
  for (const std::string_view value : values) {
    if (value.empty()) rest_->filtered.add(1);
  }
  if (values.size() == 1 && values.front().empty()) return true;  // dropped
  return deliver_one(ticket, [&](Delivery& d) { emit_values(ticket, values, last ? last : run.cell, d); });
}

// Delivers up to kTurn values, and returns false if the last delivery is not complete.
//
// The values share one sequence number, whose children are in the right order, except in a fork. There
// the rank of the branch comes first in a child's number, so each value needs another parent.
bool InOrder::deliver_block_values() {
  BlockValues& values = *rest_->values;
  Reservation& number = rest_->run.reservation;
  const std::atomic<bool>& is_in_fork = sequence()->branch_order.is_ranked;
  const Token& first = rest_->run.ticket.stamp().token;
  const auto emit = [&](Delivery& delivery) {
    if (values.needs_batch()) {
      if (first) delivery = Delivery(first);  // The values are not done if they cannot be read.
      rest_->decoded = decode_ahead(values.read_batch());
    }
    const BlockValues::Taken value = values.take();
    if (first) {
      delivery = Delivery(values.output().stamp_at(value.line, first));
    } else {
      delivery.set_origin(values.output().origin_at(value.line));
    }
    const OutcomeDelivery scope(delivery);
    if (value.index < rest_->decoded) return emit_decoded(value.index, delivery);
    emit_values({}, {&value.bytes, 1}, nullptr, delivery);
  };
  bool goes_on = true;
  for (int turn = 0; goes_on && turn < kTurn && values.left() > 0 && !is_unneeded(); ++turn) {
    goes_on = deliver(*this, {}, emit, [this] { pump(); });
    if (is_in_fork.load(std::memory_order_relaxed)) number.advance();
  }
  rest_->elements.store(values.left(), std::memory_order_relaxed);
  if (values.left() == 0) number = {};
  // The slots stay taken until the last delivery is complete. deliver_of_run() drops values that are unneeded.
  if (goes_on && (values.left() == 0 || is_unneeded())) {
    decode_ahead({});
    rest_->values = nullptr;
    if (values.left() == 0) rest_->run = {};
  }
  return goes_on;
}

bool InOrder::deliver_watermark(Mark mark) {
  watermarks_.note(mark);
  return deliver(
      *this, {}, [&](Delivery& d) { pass_down(mark, d); }, [this] { pump(); });
}

// Returns false if the delivery is not complete. Then it takes the ticket, and calls pump() later.
bool InOrder::deliver_one(Ticket& ticket, absl::FunctionRef<void(Delivery&)> emit) {
  Delivery delivery(ticket.stamp());
  guarded(*this, delivery, [&] {
    const OutcomeDelivery scope(delivery);
    emit(delivery);
  });
  if (report_if_over(*this, delivery)) return true;
  finish_later(*this, std::move(delivery), [this, ticket = std::move(ticket)]() mutable {
    ticket = {};
    pump();
  });
  return false;
}

void InOrder::emit_values(const Ticket& ticket, Values values, const CellPtr&, Delivery& delivery) {
  emit_settled(ticket, std::make_shared<Cell>(Outcome{std::string(values.front()), nullptr, {}}), delivery);
}

// ---- gather -------------------------------------------------------------------------------------

Gather::Gather(NodeContext context, PortPtr port, Order order)
    : InOrder(std::move(context), "gather", kTransparentNode, std::move(port), order), order_(order) {}

void Gather::saves(SavedState& saved) {
  if (order_ != Order::kArrival) save_unfinished(saved);
}

void Gather::on_restored(Delivery& /*delivery*/) { submit_unfinished(); }

// The stream of late elements has its own gather(), whose policy must not replace that of the results.
std::vector<NodePtr> local_nodes_before(NodeBase& node) {
  std::vector<NodePtr> nodes;
  for (NodePtr& before : chain_before(node)) {
    if (before->facts().emits_late) break;
    if (dynamic_cast<Gather*>(nodes.emplace_back(std::move(before)).get()) != nullptr) break;
  }
  return nodes;
}

bool Gather::waits_out_upstream() {
  const auto is_scatter = [](NodeBase& node) { return node.facts().is_scatter; };
  for (const NodePtr& before : nodes_before(node(), kOnlyStreams, is_scatter)) {
    if (auto* const tasks = dynamic_cast<WaitsOutOutages*>(before.get())) tasks->wait_out_for(life());
  }
  return true;
}

std::vector<NodePtr> Gather::hidden_nodes() {
  std::vector<NodePtr> nodes;
  each_scatter_before(*this, [&nodes](Scatter& scatter) {
    if (!scatter.is_inner()) return;
    for (NodePtr& node : local_nodes_before(scatter)) nodes.push_back(std::move(node));
  });
  return nodes;
}

void Gather::fail(const std::exception_ptr& error, const Ticket& ticket, Delivery& delivery) {
  const auto& element = ticket.origin().element;
  const auto* const of_task = exception_cast<TaskError>(error);
  std::string node = of_task != nullptr ? of_task->node() : "";
  const std::exception_ptr judged = snapshotter() != nullptr ? in_persisted_graph(error) : error;
  // An outage must reach each branch, whose nodes then know that their input is incomplete.
  if (is_fault_of_element(judged) && !ticket.note_report(error, [this] { return destination_of_errors(*this); })) {
    ++repeated_errors_;
    return note_missing_element(*this, delivery);
  }
  give_up(judged, element ? *element : std::any(), delivery, std::move(node));
}

// window() of a distributed stream is a gather(), the local window, and a scatter() that has its name.
void Gather::report(NodeReport& report) const {
  InOrder::report(report);
  if (is_inner()) report.part = NodePart::kOfPrevious;
  shape_mutex().assume_held();
  for (Upstreams* const window : inlets_after(*this)) {
    for (Upstreams* const next : inlets_after(window->node())) {
      if (next->node().life()->names_upstream() && next->node().facts().is_scatter) report.part = NodePart::kOfPrevious;
    }
  }
}

void Gather::wants_elements() {
  each_scatter_before(*this, [](Scatter& scatter) { scatter.keep_elements(); });
}

void Gather::keep_runs_short() {
  each_scatter_before(*this, [](Scatter& scatter) { scatter.gate()->keep_runs_short(); });
}

}  // namespace penstock::detail
