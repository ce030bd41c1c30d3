// Implements map_batches() on a distributed stream. The client collects elements until a batch is full or its timeout
// expires, and then submits the batch as one task.
#include "client/streams/remote_batches.hpp"

#include <algorithm>
#include <utility>

#include "client/streams/remote_outcome.hpp"
#include "client/streams/unneeded.hpp"

namespace penstock::detail {
namespace {

// The number of elements that the node takes before other handlers of the loop get their turn.
constexpr int kBatchedInARow = 1024;

// Returns how many of the first elements can stay together. Each one has its own turn if a join waits for their order, and a
// filtered one is alone.
std::size_t whole_part_of(const OrderedQueue::Item& item) {
  if (item.reservation || !item.is_run()) return 1;
  const RunValues values = item.values();
  return std::max<std::size_t>(static_cast<std::size_t>(std::ranges::find(values, "") - values.begin()), 1);
}

}  // namespace

RemoteBatchNode::RemoteBatchNode(const NodeContext& context, PortPtr port, std::shared_ptr<ScatterGate> gate,
                                 Stage stage, TaskOptions task_options, const BatchOptions& options)
    : Operator(context, Stateless{"map_batches"}, keeping_runs(kConsumingNode)),
      port_(std::move(port)),
      gate_(std::move(gate)),
      options_(options),
      function_(stage.function),
      stage_(std::move(stage)),
      task_options_(std::move(task_options)) {
  cannot_be_destroyed();
  stage_.node = life()->id();
  queue_ = std::make_shared<OrderedQueue>(
      *this, [loop = port_->loop(), pump = while_alive([this] { pump(); })] { loop->post(pump); });
}

RemoteBatchNode::~RemoteBatchNode() { cancel_all(port_, queue_->abandon()); }

void RemoteBatchNode::receive(RemoteElement element, Delivery&) {
  queue_if_needed(*this, port_, *queue_, std::move(element), Want::kAnywhere);
}

void RemoteBatchNode::cancel_work() {
  drop_queued(*this, port_, *queue_);
  port_->loop()->post(while_alive([this] { close_batch(); }));
}

void RemoteBatchNode::mark_now(Mark mark, Delivery& delivery) {
  queue_->push_mark(mark, hold_of(mark, *this, delivery));
}

void RemoteBatchNode::report(NodeReport& report) const {
  report.on_workers = true;
  filtered_.report(report);
  if (!life()->is_named()) report.name = function_;
}

void RemoteBatchNode::set_options(TaskOptions options) {
  check_stream_options(options);
  const MutexLock lock(mutex_);
  task_options_ = std::move(options);
  is_plan_outdated_ = true;
}

void RemoteBatchNode::set_name(std::string name) {
  {
    const MutexLock lock(mutex_);
    stage_.name = name;
    is_plan_outdated_ = true;
  }
  NodeBase::set_name(std::move(name));
}

PlanPtr RemoteBatchNode::plan() {
  const MutexLock lock(mutex_);
  if (std::exchange(is_plan_outdated_, false)) plan_ = port_->make_plan({stage_}, task_options_);
  return plan_;
}

// Moves finished elements from the queue into the batch. A watermark waits among the elements, and any other mark
// closes the batch.
void RemoteBatchNode::pump() {
  const std::size_t slots = gate_->limit().capacity();  // a batch that needs more would always wait for its timeout
  for (int turn = 0; turn < kBatchedInARow; ++turn) {
    const std::size_t room = std::min(std::size_t{options_.size} - in_batch_, slots - std::min(slots, in_waiting_));
    auto item = queue_->pop(std::max<std::size_t>(room, 1));
    if (!item) return;
    // An item without a cell is a mark.
    if (!item->cell && item->mark.is_watermark() && !waiting_.empty()) {
      watermarks_[waiting_.size()] = item->mark.time;
      continue;
    }
    if (!item->cell) {
      close_batch();
      if (loose_end_.is_needed(downstreams().count())) {
        loose_end_.add(item->mark, std::move(item->delivery));
      } else {
        pass_down(item->mark, item->delivery);
      }
      continue;
    }
    for (std::size_t whole = whole_part_of(*item); whole < item->ticket.size(); whole = whole_part_of(*item))
      add(item->take(whole), slots);
    add(*std::move(item), slots);
  }
  loop()->post(while_alive([this] { pump(); }));
}

// Adds one element or a run. A failed element only keeps its position among the others, and a filtered one is only counted. The
// first element of a batch starts its timeout.
void RemoteBatchNode::add(OrderedQueue::Item item, std::size_t slots) {
  const Reservation reservation = std::move(item.reservation);  // a batch leaves in the turn of its last element
  const Outcome& outcome = item.cell->outcome();
  const std::size_t count = item.ticket.size();
  // The in-flight limit learns the cost of the task that has made the input, once for each run.
  if (outcome.run > Duration::zero() && item.first == 0) item.ticket.observe(outcome);
  if (outcome.error) {
    waiting_.push_back({std::move(item.ticket), {}, std::move(item.cell), nullptr});
    ++in_waiting_;
  } else if (item.is_run() ? item.values().front().empty() : is_dropped(outcome)) {
    filtered_.add(1);
    item = {};
  } else {
    if (batch_.empty()) {
      flight_ = Flight(graph());
      timer_ = loop()->call_at(loop()->now() + options_.timeout, while_alive([this] { close_batch(); }));
    }
    auto result = std::make_shared<Cell>();
    waiting_.push_back({std::move(item.ticket), {}, result, nullptr});
    batch_.push_back({std::move(item.cell), item.first, std::move(result), count});
    in_batch_ += count;
    in_waiting_ += count;
  }
  // If the batch is still empty, the element has failed or was filtered out, and nothing needs to wait.
  if (batch_.empty() || in_batch_ == options_.size || in_waiting_ >= slots) close_batch();
}

// Submits the batch, and passes its elements and watermarks on in their order.
void RemoteBatchNode::close_batch() {
  // drain() keeps waiting until this function has passed all elements on.
  const Flight flight = std::move(flight_);
  if (!batch_.empty()) {
    loop()->cancel(timer_);
    submit_batch({port_, plan(), name(), waiting_gather()}, std::exchange(batch_, {}));
  }
  in_batch_ = in_waiting_ = 0;
  const auto watermarks = std::exchange(watermarks_, {});
  std::size_t passed = 0;
  for (RemoteElement& element : std::exchange(waiting_, {})) {
    if (loose_end_.is_needed(downstreams().count())) {
      loose_end_.add(std::move(element));
      continue;
    }
    const std::size_t count = element.ticket.size();
    Delivery delivery(count == 1 ? element.ticket.stamp() : Stamp());
    guarded(*this, delivery, [&] {
      if (count == 1) return push_down(std::move(element), delivery);
      count_more(count - 1);
      const RunScope run(count);
      push_down(std::move(element), delivery);
    });
    if (const auto next = watermarks.find(++passed); next != watermarks.end())
      pass_down(Mark::watermark(next->second), delivery);
    if (!report_if_over(*this, delivery)) report_when_over(*this, std::move(delivery));
  }
}

}  // namespace penstock::detail
