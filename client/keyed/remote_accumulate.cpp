#include "client/keyed/remote_accumulate.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "client/keyed/accumulate_tasks.hpp"
#include "client/streams/outages.hpp"
#include "client/streams/remote_nodes.hpp"
#include "client/streams/remote_outcome.hpp"
#include "client/streams/unneeded.hpp"
#include "penstock/detail/state/shard_keys.hpp"

namespace penstock::detail {
namespace {

// If the state is larger, the elements come to the client too: see run_batch().
constexpr std::size_t kLargeState = 256 << 10;

// Decodes the result of a task over this many elements.
std::exception_ptr read(const Outcome& outcome, const std::string& task, std::size_t elements,
                        AccumulateOutput& output) {
  if (auto error = read(outcome, task, output)) return of_whole_task(std::move(error));
  return output.items.size() == elements ? nullptr : bad_result(task, "it has a wrong number of elements");
}

// The values of a run, including the empty ones of dropped elements. None for other items.
RunValues values_of(const OrderedQueue::Item& item) { return item.is_run() ? item.values() : RunValues(); }

// The number of elements of an item that the function gets.
std::size_t inputs_of(const OrderedQueue::Item& item) {
  if (!item.is_run()) return item.cell && !item.cell->outcome().error ? 1 : 0;
  return item.ticket.size() - static_cast<std::size_t>(std::ranges::count_if(item.values(), &std::string_view::empty));
}

}  // namespace

void RemoteAccumulateNode::report(NodeReport& report) const {
  report.on_workers = true;
  filtered_.report(report);
}

RemoteAccumulateNode::RemoteAccumulateNode(NodeContext context, PortPtr port, Stage stage, const TaskOptions& options,
                                           std::optional<std::string> start, std::string (*state_signature)())
    : Operator(std::move(context), "accumulate", kSerialRemoteNode),
      port_(std::move(port)),
      state_signature_(state_signature),
      tasks_(*this, port_, std::move(stage), options),
      state_(std::move(start)) {
  cannot_be_destroyed();
  queue_ = std::make_shared<OrderedQueue>(
      *this, [loop = port_->loop(), pump = while_alive([this] { pump(); })] { loop->post(pump); });
}

RemoteAccumulateNode::~RemoteAccumulateNode() { cancel_all(port_, queue_->abandon()); }

void RemoteAccumulateNode::receive(RemoteElement element, Delivery&) {
  queue_if_needed(*this, port_, *queue_, std::move(element), Want::kAnywhere);
}

void RemoteAccumulateNode::cancel_work() {
  drop_queued(*this, port_, *queue_);
  port_->loop()->post(while_alive([this] {
    if (tasks_.is_busy() && is_unneeded()) tasks_.cancel();
  }));
}

void RemoteAccumulateNode::reset(std::string state) { queue_->push_state(std::move(state)); }

void RemoteAccumulateNode::set_name(std::string name) {
  port_->loop()->post(while_alive([this, name] { tasks_.set_name(name); }));
  NodeBase::set_name(std::move(name));
}

void RemoteAccumulateNode::mark_now(Mark mark, Delivery& delivery) {
  queue_->push_mark(mark, hold_of(mark, *this, delivery));
}

void RemoteAccumulateNode::saves(SavedState& saved) {
  detail::declare_no_key(saved);
  saved.setting("runs", "on workers");
  const std::size_t slot = saved.encoded_type(state_signature_());
  if (!saved.flag(state_.has_value())) return;
  saved.text(saved.is_loading() ? state_.emplace() : *state_);
  if (saved.is_loading()) state_ = saved.upgraded(slot, *std::move(state_));
}

void RemoteAccumulateNode::pump() {
  while (!tasks_.is_busy() && collect()) run_batch();
}

// Moves finished elements into the batch. Returns false if there are none.
bool RemoteAccumulateNode::collect() {
  if (!suspects_.empty()) {
    collect_suspect();
    return true;
  }
  if (next_state_) state_ = std::exchange(next_state_, std::nullopt);
  for (client::TaskLoad load; load.has_room();) {
    // Each result may be as large as the state.
    const std::size_t state = state_ ? state_->size() : 0;
    auto item = queue_->pop(load.calls_that_fit(state));
    if (!item) break;
    if (item->is_state) {
      (batch_.empty() ? state_ : next_state_) = std::string(item->cell->outcome().bytes());
      if (batch_.empty()) continue;
      break;
    }
    if (item->cell && is_dropped(item->cell->outcome())) {
      filtered_.add(1);
      continue;
    }
    std::size_t bytes = 0;
    if (item->cell) {
      bytes += item->cell->outcome().size() + item->ticket.size() * state;
      for (const std::string_view value : values_of(*item)) bytes += value.size();
      item->ticket.observe(item->cell->outcome());
    }
    load.add(item->ticket.size(), bytes);
    batch_.push_back(std::move(*item));
    if (batch_.back().mark.is_barrier()) break;  // it saves the state after this batch
  }
  return !batch_.empty();
}

void RemoteAccumulateNode::collect_suspect() {
  OrderedQueue::Item& first = suspects_.front();
  if (first.ticket.size() > 1) return batch_.push_back(first.take(1));
  batch_.push_back(std::move(first));
  suspects_.pop_front();
}

void RemoteAccumulateNode::suspect_batch() {
  std::ranges::move(batch_, std::back_inserter(suspects_));
  batch_.clear();
}

void RemoteAccumulateNode::run_batch() {
  std::size_t count = 0;
  for (const auto& item : batch_) count += inputs_of(item);
  if (count == 0) return finish_batch(nullptr, {});
  Encoded input;
  AccumulateBatchWriter batch(state_.value_or(""), state_.has_value(), count, input.bytes);
  for (const auto& item : batch_) {
    for (const std::string_view value : values_of(item)) {
      if (!value.empty()) batch.add(value);
    }
    if (item.is_run() || inputs_of(item) == 0) continue;
    const Outcome& outcome = item.cell->outcome();
    if (outcome.kept.empty()) {
      batch.add(outcome.bytes());
    } else {
      batch.announce();
      input.add(outcome);
    }
  }
  const bool elsewhere = !input.kept.empty();
  // Input with parts on workers cannot use shared memory, which a large state needs.
  if (elsewhere && state_ && state_->size() > kLargeState) return bring_batch();
  tasks_.submit(std::move(input), last_worker_, port_->loop(),
                [this, count, elsewhere](const CellPtr& task) { finished(task->outcome(), count, elsewhere); });
}

// Handles the outcome of a task with `count` calls. `elsewhere` says whether parts of its input were on workers.
void RemoteAccumulateNode::finished(const Outcome& outcome, std::size_t count, bool elsewhere) {
  AccumulateOutput output;
  auto error = read(outcome, tasks_.stage().function, count, output);
  if (!error) {
    last_worker_ = tasks_.worker_named(output.worker);
    warn_if_travel_dominates(travel_, *this, tasks_.stage(), outcome, count);
  }
  // The reason may be one lost element that could not be computed again.
  if (error && elsewhere && !is_unneeded()) return bring_batch();
  if (error && KeyedTasks::recovery_from(error, {.has_several_calls = count > 1}) == client::Recovery::kIsolateCalls) {
    suspect_batch();
  } else {
    finish_batch(std::move(error), std::move(output));
  }
  pump();
}

// Reads the elements from their workers one after the other, and then runs the batch with them.
void RemoteAccumulateNode::bring_batch() {
  const auto is_elsewhere = [](const OrderedQueue::Item& item) {
    return item.cell && !item.cell->outcome().kept.empty();
  };
  const auto item = std::find_if(batch_.begin(), batch_.end(), is_elsewhere);
  if (item == batch_.end()) {
    run_batch();
    return pump();
  }
  tasks_.await(here(port_, item->cell), port_->loop(), [this, i = item - batch_.begin()](const CellPtr& brought) {
    batch_[static_cast<std::size_t>(i)].cell = brought;
    bring_batch();
  });
}

void RemoteAccumulateNode::finish_batch(std::exception_ptr error, AccumulateOutput output) {
  if (!error && !output.state.empty()) state_ = std::move(output.state);
  const auto results = std::make_shared<std::vector<AccumulateItem>>(std::move(output.items));
  auto next = results->begin();
  const auto failed = [&] {
    const std::exception_ptr own = error ? error : tasks_.error_of(*next++);
    outages_.see(*this, own);
    return failed_cell(own);
  };
  for (auto& item : std::exchange(batch_, {})) {
    const RunScope scope(item.ticket.size(), std::move(item.reservation));
    if (!item.cell) {
      pass_down(item.mark, item.delivery);
    } else if (item.is_run()) {
      RunBuilder run(results, {}, item.ticket.size());
      for (const std::string_view value : item.values()) {
        if (value.empty() || (!error && next->ok)) {
          run.add(value.empty() ? std::string_view() : std::string_view(next++->value));
        } else {
          run.add(1, failed());
        }
      }
      pass_on({std::move(item.ticket), {}, run.take(), nullptr});
    } else if (item.cell->outcome().error) {
      outages_.see(*this, item.cell->outcome().error);
      pass_on({std::move(item.ticket), {}, item.cell, nullptr});
    } else if (!error && next->ok) {
      pass_on({std::move(item.ticket), std::move(next++->value), nullptr, nullptr});
    } else {
      pass_on({std::move(item.ticket), {}, failed(), nullptr});
    }
  }
}

void RemoteAccumulateNode::pass_on(RemoteElement element) {
  if (is_unneeded()) return drop_unneeded(*this, port_, std::move(element.ticket), nullptr);
  deliver(
      *this, {}, [&](Delivery& d) { push_down(std::move(element), d); }, [] {});
}

}  // namespace penstock::detail
