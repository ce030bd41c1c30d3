// accumulate() and keyed_accumulate() of distributed streams.
#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "client/streams/remote_nodes.hpp"
#include "client/streams/remote_outcome.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock::detail {
namespace {

// Limits for one task of an accumulate, so that other tasks get their turn: the number of elements, and the bytes of
// elements and results. Each result may be as large as the state.
constexpr std::size_t kBatchElements = 4096;
constexpr std::size_t kBatchBytes = 4 << 20;

// If the state is larger, the elements come to the client too: see run_batch().
constexpr std::size_t kLargeState = 256 << 10;

// Decodes the result of a task over this many elements.
std::exception_ptr read(const Outcome& outcome, const Plan& plan, std::size_t elements, AccumulateOutput& output) {
  const std::string& task = plan.stages()[0].function;
  if (auto error = read(outcome, task, output)) return error;
  return output.items.size() == elements ? nullptr : bad_result(task, "it has a wrong number of elements");
}

// The error of an element whose function threw.
std::exception_ptr error_of(const AccumulateItem& failed, const Plan& plan) {
  const auto kind = failed.error_type.empty() ? TaskErrorKind::kBadArguments : TaskErrorKind::kRaised;
  return make_task_error(
      {kind, failed.error_type, failed.error_text, plan.stages()[0].function, failed.worker, failed.attempt});
}

bool has_killed_workers(const std::exception_ptr& error) {
  try {
    if (error) std::rethrow_exception(error);
  } catch (const WorkerLost&) {
    return true;
  } catch (...) {
    return false;
  }
  return false;
}

// The values of a run, including the empty ones of dropped elements. None for other items.
RunValues values_of(const OrderedQueue::Item& item) { return item.is_run() ? item.values() : RunValues(); }

// The number of elements of an item that the function gets.
std::size_t inputs_of(const OrderedQueue::Item& item) {
  if (!item.is_run()) return item.cell && !item.cell->outcome().error ? 1 : 0;
  return item.ticket.size() - static_cast<std::size_t>(std::ranges::count_if(item.values(), &std::string_view::empty));
}

// The options that make sense for a task over many elements, which succeed or fail separately.
TaskOptions where_and_when(const TaskOptions& options) {
  TaskOptions of_batch;
  of_batch.priority = options.priority;
  of_batch.worker = options.worker;
  of_batch.resources = options.resources;
  return of_batch;
}

// Returns the same plan with another name for its only stage.
PlanPtr renamed(const PortPtr& port, const Plan& plan, std::string name) {
  auto stages = plan.stages();
  stages.front().name = std::move(name);
  return port->make_plan(std::move(stages), plan.options());
}

Stage of_node(Stage stage, const NodeBase& node) {
  stage.node = node.life()->id();
  return stage;
}

}  // namespace

// ---- accumulate ---------------------------------------------------------------------------------

void RemoteAccumulateNode::report(NodeReport& report) const { report.on_workers = true; }

RemoteAccumulateNode::RemoteAccumulateNode(NodeContext context, PortPtr port, Stage stage, const TaskOptions& options,
                                           std::optional<std::string> start, std::string (*state_signature)())
    : Operator(std::move(context), "accumulate"),
      port_(std::move(port)),
      state_signature_(state_signature),
      plan_(port_->make_plan({of_node(std::move(stage), *this)}, where_and_when(options))),
      state_(std::move(start)) {
  cannot_be_destroyed();
  queue_ = std::make_shared<OrderedQueue>(
      [loop = port_->loop(), pump = while_alive([this] { pump(); })] { loop->post(pump); });
}

RemoteAccumulateNode::~RemoteAccumulateNode() {
  cancel_all(port_, queue_->abandon());
  if (busy_) cancel_all(port_, {task_});
}

void RemoteAccumulateNode::receive(RemoteElement element, Delivery&) {
  CellPtr cell = settle_later(port_, element, Want::kAnywhere);
  queue_->push(std::move(element.ticket), std::move(cell));
}

void RemoteAccumulateNode::reset(std::string state) { queue_->push_state(std::move(state)); }

void RemoteAccumulateNode::set_name(std::string name) {
  port_->loop()->post(while_alive([this, name] { plan_ = renamed(port_, *plan_, name); }));
  NodeBase::set_name(std::move(name));
}

void RemoteAccumulateNode::mark_now(Mark mark, Delivery& delivery) {
  queue_->push_mark(mark, hold_of(mark, *this, delivery));
}

void RemoteAccumulateNode::saves(SavedState& saved) {
  saved.setting("runs", "on workers");
  const std::size_t slot = saved.encoded_type(state_signature_());
  if (!saved.flag(state_.has_value())) return;
  saved.text(saved.is_loading() ? state_.emplace() : *state_);
  if (saved.is_loading()) state_ = saved.upgraded(slot, *std::move(state_));
}

void RemoteAccumulateNode::pump() {
  while (!busy_ && collect()) run_batch();
}

// Moves finished elements into the batch. Returns false if there are none.
bool RemoteAccumulateNode::collect() {
  if (!suspects_.empty()) {
    collect_suspect();
    return true;
  }
  if (next_state_) state_ = std::exchange(next_state_, std::nullopt);
  std::size_t bytes = 0;
  for (std::size_t elements = 0; elements < kBatchElements && bytes < kBatchBytes;) {
    const std::size_t state = state_ ? state_->size() : 0;
    auto item = queue_->pop(std::min(kBatchElements - elements, (kBatchBytes - bytes) / (state + 1) + 1));
    if (!item) break;
    if (item->is_state) {
      (batch_.empty() ? state_ : next_state_) = std::string(item->cell->outcome().bytes());
      if (batch_.empty()) continue;
      break;
    }
    if (item->cell && is_dropped(item->cell->outcome())) continue;
    if (item->cell) {
      bytes += item->cell->outcome().size() + item->ticket.size() * state;
      for (const std::string_view value : values_of(*item)) bytes += value.size();
      item->ticket.observe(item->cell->outcome());
    }
    elements += item->ticket.size();
    batch_.push_back(std::move(*item));
    if (batch_.back().mark.is_cut()) break;  // it saves the state after this batch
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
  busy_ = true;
  task_ = port_->submit(plan_, std::move(input), Want::kHere);
  task_->watch([loop = port_->loop(), finish = while_alive([this, count, elsewhere] {
                                        busy_ = false;
                                        const auto done = std::move(task_);
                                        AccumulateOutput output;
                                        auto error = read(done->outcome(), *plan_, count, output);
                                        // The reason may be one lost element that could not be computed again.
                                        if (error && elsewhere) return bring_batch();
                                        if (count > 1 && has_killed_workers(error)) {
                                          suspect_batch();
                                        } else {
                                          finish_batch(std::move(error), std::move(output));
                                        }
                                        pump();
                                      })]() mutable { loop->post(std::move(finish)); });
}

// Reads the elements from their workers one after the other, and then runs the batch with them.
void RemoteAccumulateNode::bring_batch() {
  busy_ = true;
  const auto is_elsewhere = [](const OrderedQueue::Item& item) {
    return item.cell && !item.cell->outcome().kept.empty();
  };
  const auto item = std::find_if(batch_.begin(), batch_.end(), is_elsewhere);
  if (item == batch_.end()) {
    busy_ = false;
    run_batch();
    return pump();
  }
  task_ = here(port_, item->cell);
  task_->watch([loop = port_->loop(), next = while_alive([this, i = item - batch_.begin()] {
                                        batch_[static_cast<std::size_t>(i)].cell = std::move(task_);
                                        bring_batch();
                                      })]() mutable { loop->post(std::move(next)); });
}

void RemoteAccumulateNode::finish_batch(std::exception_ptr error, AccumulateOutput output) {
  if (!error && !output.state.empty()) state_ = std::move(output.state);
  const auto results = std::make_shared<std::vector<AccumulateItem>>(std::move(output.items));
  auto next = results->begin();
  const auto failed = [&] { return failed_cell(error ? error : error_of(*next++, *plan_)); };
  for (auto& item : std::exchange(batch_, {})) {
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
      pass_on({std::move(item.ticket), {}, item.cell, nullptr});
    } else if (!error && next->ok) {
      pass_on({std::move(item.ticket), std::move(next++->value), nullptr, nullptr});
    } else {
      pass_on({std::move(item.ticket), {}, failed(), nullptr});
    }
  }
}

void RemoteAccumulateNode::pass_on(RemoteElement element) {
  deliver(
      *this, {}, [&](Delivery& d) { push_down(std::move(element), d); }, [] {});
}

// ---- keyed accumulate ---------------------------------------------------------------------------

void RemoteKeyedAccumulateNode::report(NodeReport& report) const { report.on_workers = true; }

RemoteKeyedAccumulateNode::RemoteKeyedAccumulateNode(NodeContext context, PortPtr port, Stage stage,
                                                     const TaskOptions& options, std::string start,
                                                     std::size_t max_keys, Signatures signatures)
    : Operator(std::move(context), "keyed_accumulate"),
      port_(std::move(port)),
      start_(std::move(start)),
      max_keys_(max_keys),
      signatures_(signatures),
      plan_(port_->make_plan({of_node(std::move(stage), *this)}, where_and_when(options))) {
  cannot_be_destroyed();
}

// Settles all results, because other nodes may wait for them.
RemoteKeyedAccumulateNode::~RemoteKeyedAccumulateNode() {
  const auto gone =
      make_task_error({TaskErrorKind::kCancelled, "", "its stream was destroyed", plan_->stages()[0].function, "", 0});
  for (auto& [key, chain] : std::exchange(chains_, {})) {
    if (chain.task) cancel_all(port_, {chain.task});
    for (const auto& running : chain.running) running.result->settle({"", gone, {}});
    for (const auto& waiting : chain.waiting) waiting.result->settle({"", gone, {}});
  }
}

void RemoteKeyedAccumulateNode::receive(const KeyedElement& keyed, Delivery& delivery) {
  auto result = std::make_shared<Cell>();
  Chain& chain = chain_of(keyed.key);
  chain.waiting.push_back({std::string(keyed.element.cell->outcome().bytes()), result});
  if (!chain.busy) run(keyed.key, chain);
  push_down(RemoteElement{keyed.element.ticket, {}, std::move(result), nullptr}, delivery);
}

void RemoteKeyedAccumulateNode::set_name(std::string name) {
  port_->loop()->post(while_alive([this, name] { plan_ = renamed(port_, *plan_, name); }));
  NodeBase::set_name(std::move(name));
}

void RemoteKeyedAccumulateNode::saves(SavedState& saved) {
  saved.setting("runs", "on workers");
  const std::size_t keys = saved.encoded_type(signatures_.key());
  const std::size_t states = saved.encoded_type(signatures_.state());
  const auto write = [&](void* entry, const void*) {
    auto& [own_key, chain] = *static_cast<Chains::value_type*>(entry);
    std::string key = own_key;
    saved.text(key);
    saved.numbers(chain.last_use);
    if (!chain.busy) return saved.text(chain.state);
    chain.owed.push_back({chain.done + chain.running.size() + chain.waiting.size(), saved.work().later()});
  };
  saved.rows(rows_, chains_.size(), write, [&] {
    std::string key;
    saved.text(key);
    const auto [entry, is_new] = chains_.try_emplace(saved.upgraded(keys, std::move(key)));
    if (!is_new) throw Error("the upgrade gives two states the same key");
    Chain& chain = entry->second;
    saved.numbers(chain.last_use);
    saved.text(chain.state);
    chain.state = saved.upgraded(states, std::move(chain.state));
    chain.idle = idle_.insert(idle_.end(), entry->first);
    rows_.touch(chain.row, &*entry);
  });
  saved.numbers(uses_);
}

void RemoteKeyedAccumulateNode::on_restored(Delivery&) {
  if (max_keys_ == SIZE_MAX) return;
  idle_.sort(
      [this](const std::string& a, const std::string& b) { return chains_.at(a).last_use < chains_.at(b).last_use; });
}

// Above max_keys, forgets the least recently used keys that have no elements in flight.
RemoteKeyedAccumulateNode::Chain& RemoteKeyedAccumulateNode::chain_of(const std::string& key) {
  auto found = chains_.find(key);
  if (found == chains_.end()) {
    for (; chains_.size() >= max_keys_ && !idle_.empty(); idle_.pop_front())
      rows_.erase(chains_.extract(idle_.front()).mapped().row);
    found = chains_.try_emplace(key).first;
    found->second.state = start_;
    found->second.idle = idle_.insert(idle_.end(), key);
  }
  found->second.last_use = ++uses_;
  rows_.touch(found->second.row, &*found);
  return found->second;
}

void RemoteKeyedAccumulateNode::run(const std::string& key, Chain& chain) {
  if (!chain.busy) idle_.erase(chain.idle);
  chain.busy = true;
  std::size_t most = chain.suspects > 0 ? 1 : kBatchElements;
  if (!chain.owed.empty()) most = std::min<std::size_t>(most, chain.owed.front().done - chain.done);
  if (chain.suspects > 0) --chain.suspects;
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < chain.waiting.size() && count < most && bytes < kBatchBytes; ++count) {
    bytes += chain.waiting[count].value.size() + chain.state.size();
  }
  std::string bytes;
  AccumulateBatchWriter batch(chain.state, true, count, bytes);
  for (std::size_t i = 0; i < count; ++i) {
    batch.add(chain.waiting[i].value);
    chain.running.push_back(std::move(chain.waiting[i]));
  }
  chain.waiting.erase(chain.waiting.begin(), chain.waiting.begin() + static_cast<std::ptrdiff_t>(count));
  chain.task = port_->submit(plan_, std::move(bytes), Want::kHere, chain.worker);
  chain.task->watch([loop = port_->loop(), finish = while_alive([this, key] { finished(key); })]() mutable {
    loop->post(std::move(finish));
  });
}

WorkerNamePtr RemoteKeyedAccumulateNode::shared(std::string name) {
  constexpr std::size_t kMost = 1024;
  if (workers_.size() >= kMost) workers_.clear();  // workers come and go, each with a new name
  WorkerNamePtr& pointer = workers_[name];
  if (!pointer) pointer = std::make_shared<const std::string>(std::move(name));
  return pointer;
}

void RemoteKeyedAccumulateNode::finished(const std::string& key) {
  Chain& chain = chains_.at(key);
  auto results = std::exchange(chain.running, {});
  AccumulateOutput output;
  const auto error = read(std::exchange(chain.task, nullptr)->outcome(), *plan_, results.size(), output);
  if (results.size() > 1 && has_killed_workers(error)) {
    chain.suspects = results.size();
    chain.waiting.insert(chain.waiting.begin(), std::make_move_iterator(results.begin()),
                         std::make_move_iterator(results.end()));
    return run(key, chain);
  }
  if (!error) chain.state = std::move(output.state);
  chain.done += results.size();
  for (; !chain.owed.empty() && chain.owed.front().done == chain.done; chain.owed.pop_front())
    chain.owed.front().state.set(chain.state);
  if (!output.worker.empty()) chain.worker = shared(std::move(output.worker));
  if (chain.waiting.empty()) {
    chain.busy = false;
    chain.idle = idle_.insert(idle_.end(), key);
  } else {
    run(key, chain);
  }
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (error) {
      results[i].result->settle({"", error, {}});
    } else {
      const AccumulateItem& item = output.items[i];
      // A pair is encoded as its parts, one after the other.
      results[i].result->settle(item.ok ? Outcome{key + item.value, nullptr, {}}
                                        : Outcome{"", error_of(item, *plan_), {}});
    }
  }
}

}  // namespace penstock::detail
