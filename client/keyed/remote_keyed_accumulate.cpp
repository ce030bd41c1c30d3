// Runs keyed_accumulate() on workers, with different keys in parallel, while all states stay in the client.
//
// An element takes this way. pump() takes it from the queue when its key has arrived. take() and pass_run() put it into
// a KeyedRun, link it to its key, and pass the run's cell downstream. submit_ready() packs the keys with waiting
// elements into tasks. finished() stores the new states, and puts each result into its run.
// penstock/detail/tasks/keyed_batch.hpp has the format of the tasks.
#include "client/keyed/remote_keyed_accumulate.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>

#include "client/core/run_length.hpp"
#include "client/keyed/accumulate_tasks.hpp"
#include "client/streams/remote_outcome.hpp"
#include "client/streams/unneeded.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/error.hpp"
#include "runtime/monitor/element_samples.hpp"
#include "runtime/state/key_samples.hpp"
#include "runtime/state/snapshot_access.hpp"

namespace penstock::detail {
namespace {

// The node takes this many elements before other handlers of the loop get their turn.
constexpr std::size_t kKeyedTurn = 4096;

// If a quick key becomes slow, the results of the other keys in its runs wait for once or twice this time.
constexpr std::chrono::milliseconds kHeldResults{100};
// This shorter time applies if gather() lets results overtake each other.
constexpr std::chrono::milliseconds kHeldResultsThatOvertake{5};

// Reads a KeyedOutput without copying it.
bool read_keyed(std::string_view bytes, std::string_view& key, std::string_view& value) {
  Decoder in(bytes);
  return in.view(key) && in.view(value) && !value.empty() && in.left() == 0;
}

// Skips the results of so many elements. A failed element has an empty text, followed by a text with its error.
void skip_results(KeyedBatchReader& in, std::size_t elements) {
  for (std::size_t i = 0; i < elements; ++i) {
    if (in.text().empty()) in.text();
  }
}

}  // namespace

RemoteKeyedAccumulateNode::RemoteKeyedAccumulateNode(const NodeContext& context, PortPtr port,
                                                     std::shared_ptr<ScatterGate> gate, Stage stage,
                                                     const TaskOptions& options, std::string start,
                                                     std::size_t max_keys, Signatures signatures)
    : Operator(context, "keyed_accumulate", kSerialRemoteNode),
      StateAccess(static_cast<EncodedStates*>(this), typeid(EncodedStates*)),
      port_(std::move(port)),
      gate_(std::move(gate)),
      start_(std::move(start)),
      max_keys_(max_keys),
      signatures_(signatures),
      tasks_(*this, port_, std::move(stage), options) {
  cannot_be_destroyed();
  queue_ = std::make_shared<OrderedQueue>(
      *this, [loop = port_->loop(), pump = while_alive([this] { pump(); })] { loop->post(pump); });
}

// The destructor settles all results, because other nodes may wait for them.
RemoteKeyedAccumulateNode::~RemoteKeyedAccumulateNode() {
  cancel_all(port_, queue_->abandon());
  const auto gone =
      make_task_error({TaskErrorKind::kCancelled, "", "its stream was destroyed", tasks_.stage().function, "", 0});
  for (KeyedRun& run : runs_) run.fail_rest(gone);
}

void RemoteKeyedAccumulateNode::report(NodeReport& report) const {
  report.on_workers = true;
  filtered_.report(report);
  report.rest = [queue = queue_](NodeReport& to) {
    const OrderedQueue::Settled settled = queue->settled();
    (settled.can_leave ? to.ready : to.held) = settled.elements;
  };
}

void RemoteKeyedAccumulateNode::set_name(std::string name) {
  port_->loop()->post(while_alive([this, name] { tasks_.set_name(name); }));
  NodeBase::set_name(std::move(name));
}

// Declares how a snapshot saves and loads each key, with its last use and its state.
void RemoteKeyedAccumulateNode::saves(SavedState& saved) {
  const Change change(*this);
  saved.setting("runs", "on workers");
  const std::size_t keys = saved.encoded_type(signatures_.key());
  const std::size_t states = saved.encoded_type(signatures_.state());
  saved.divides_by(signatures_.key_hash);
  const auto write = [&](const Row& row, Key& key) {
    std::string bytes = row.key();
    saved.row_key([&] { return signatures_.key_hash(&bytes); });
    sample_encoded_key(saved, bytes);
    saved.text(bytes);
    saved.numbers(key.last_use);
    // A busy key's state still lacks elements from before the barrier. So end_share() supplies it to the snapshot
    // later.
    if (key.unfinished == 0) return saved.text(key.state);
    key.owed.push_back({key.unfinished, snapshot_of(saved).deferred_text()});
  };
  const auto read_key = [&] {
    std::string bytes;
    saved.text(bytes);
    bytes = saved.upgraded(keys, std::move(bytes));
    saved.row_key([&] { return signatures_.key_hash(&bytes); });
    return bytes;
  };
  keys_.saves_with_own_keys(saved, write, read_key, [&](std::string&& bytes) {
    sample_encoded_key(saved, bytes);
    Row& row = keys_.emplace(std::move(bytes), Key{.state = ""});
    Key& key = row.change();
    saved.numbers(key.last_use);
    saved.text(key.state);
    key.state = saved.upgraded(states, std::move(key.state));
    key.is_readable = true;
    note_use(row);
  });
  saved.counter(uses_);
  saved.require_room(keys_.size(), max_keys_);
}

bool RemoteKeyedAccumulateNode::has_types(const std::string& key, const std::string& state) const {
  return key == signatures_.key() && state == signatures_.state();
}

const std::string* RemoteKeyedAccumulateNode::state_of(const std::string& key) const {
  const auto found = keys_.find(key);
  return found != keys_.end() && found->second->is_readable ? &found->second->state : nullptr;
}

void RemoteKeyedAccumulateNode::each_state(
    absl::FunctionRef<void(const std::string&, const std::string&)> visit) const {
  for (const auto& [key, row] : keys_) {
    if (row->is_readable) visit(key, row->state);
  }
}

// ---- elements -----------------------------------------------------------------------------------

void RemoteKeyedAccumulateNode::receive(RemoteElement element, Delivery&) {
  queue_if_needed(*this, port_, *queue_, std::move(element), Want::kHere);
}

void RemoteKeyedAccumulateNode::cancel_work() {
  drop_queued(*this, port_, *queue_);
  port_->loop()->post(while_alive([this] {
    if (are_results_unneeded(*this)) tasks_.cancel();
  }));
}

void RemoteKeyedAccumulateNode::mark_now(Mark mark, Delivery& delivery) {
  queue_->push_mark(mark, hold_of(mark, *this, delivery));
}

// Takes the queue's items whose keys have arrived, and submits their tasks. It stops at an item that must wait to evict
// a busy key. That item stays in stalled_, and finished() tries again.
void RemoteKeyedAccumulateNode::pump() {
  for (std::size_t taken = 0; taken < kKeyedTurn;) {
    auto item = stalled_ ? std::exchange(stalled_, std::nullopt) : queue_->pop();
    if (!item) return submit_ready();
    taken += item->ticket.size();
    if (take(*item)) continue;
    stalled_ = std::move(item);
    return submit_ready();
  }
  submit_ready();
  port_->loop()->post(while_alive([this] { pump(); }));
}

// Passes an item on. A slow element leaves without the others, so that their results do not wait for it. Returns false
// if the rest of the item must wait for a task.
bool RemoteKeyedAccumulateNode::take(OrderedQueue::Item& item) {
  // An item without a cell is a mark.
  if (!item.cell) {
    pass_down(item.mark, item.delivery);
    return true;
  }
  const Outcome& outcome = item.cell->outcome();
  item.ticket.observe(outcome);
  if (outcome.error) {
    outages_.see(*this, outcome.error);
    pass_on(std::move(item.ticket), item.cell, 1);
    return true;
  }
  const std::string_view single = outcome.bytes();
  ElementObserver* const samples = samples_of(*this);
  std::size_t bytes = 0;  // This estimates the size of the results for values_ from the sizes of their states.
  // Collect the elements in values_. pass_run() ends that group before an invalid element, before one that must wait,
  // around a slow one, and when the results would be large. An empty `keyed` is an element that a filter has dropped.
  for (const std::string_view keyed : item.is_run() ? item.values() : RunValues(&single, 1)) {
    std::string_view key;
    std::string_view value;
    if (!keyed.empty() && !read_keyed(keyed, key, value)) {
      pass_run(item);
      const Reservation reservation = item.reservation.take(1);
      pass_on(item.ticket.take(1), failed_cell(bad_result("key", "it is not a key and a value")), 1);
      ++item.first;
      continue;
    }
    Row* const row = keyed.empty() ? nullptr : use(key);
    if (row == nullptr && !keyed.empty()) {
      pass_run(item);
      return false;
    }
    if (samples != nullptr && row != nullptr) samples->count_encoded_key(key, signatures_.key, 1);
    const bool is_slow = row != nullptr && tasks_.batching().is_slow((*row)->pace);
    if (is_slow) pass_run(item);
    bytes = (values_.empty() ? 0 : bytes) + (row != nullptr ? (*row)->state.size() : 0);
    values_.push_back(value);
    rows_of_values_.push_back(row);
    if (is_slow || bytes >= client::kRunBytes) pass_run(item);
  }
  pass_run(item);
  return true;
}

// Passes on the elements in values_, which are the first ones of the item.
void RemoteKeyedAccumulateNode::pass_run(OrderedQueue::Item& item) {
  if (values_.empty()) return;
  Ticket ticket = item.ticket.take(values_.size());
  item.first += values_.size();
  const RunScope scope(ticket.size(), item.reservation.take(ticket.size()));
  KeyedRun& run = runs_.emplace_back(values_, item.cell);
  run.position = std::prev(runs_.end());
  std::size_t inputs = 0;
  for (std::size_t i = 0; i < values_.size(); ++i) {
    if (rows_of_values_[i] == nullptr) continue;
    Key& key = rows_of_values_[i]->change();
    // Append the element to its key's list of unfinished elements.
    (key.first == nullptr ? key.first : key.last->next) = &run[i];
    key.last = &run[i];
    ++inputs;
  }
  if (inputs == 0) filtered_.add(values_.size());  // A run with inputs keeps its empty values instead.
  values_.clear();
  rows_of_values_.clear();
  if (inputs == 0) return runs_.pop_back();
  pass_on(std::move(ticket), run.cell(), inputs);
}

void RemoteKeyedAccumulateNode::pass_on(Ticket ticket, CellPtr cell, std::size_t elements) {
  if (elements > 1) count_more(elements - 1);
  const auto push = [&](Delivery& delivery) {
    push_down(RemoteElement{std::move(ticket), {}, std::move(cell), nullptr}, delivery);
  };
  // The node does not wait for this delivery, so it has nothing to do when the delivery ends.
  deliver(*this, {}, push, [] {});
}

// ---- keys ---------------------------------------------------------------------------------------

// Counts an element of this key, and returns the key's row. At max_keys, a new key evicts the least recently used one,
// as in the local node. Returns null while the key to evict has elements in flight.
RemoteKeyedAccumulateNode::Row* RemoteKeyedAccumulateNode::use(std::string_view key) {
  const Change change(*this);
  const auto found = keys_.find(key);
  while (found == keys_.end() && keys_.size() >= max_keys_) {
    if ((*by_use_.begin()->second)->unfinished > 0) return nullptr;
    warn_of_evicted_key(*this, max_keys_);
    keys_.erase(*by_use_.extract(by_use_.begin()).value().second);
  }
  Row& row = found != keys_.end() ? found->second : keys_.emplace(std::string(key), Key{.state = start_});
  Key& used = row.change();
  by_use_.erase({used.last_use, &row});
  if (used.unfinished++ == 0) {
    ready_.push_back(&row);
    ++busy_keys_;
  }
  used.last_use = ++uses_;
  note_use(row);
  return &row;
}

void RemoteKeyedAccumulateNode::note_use(Row& row) {
  if (max_keys_ != SIZE_MAX) by_use_.emplace(row->last_use, &row);
}

// ---- tasks --------------------------------------------------------------------------------------

// Puts all ready keys into tasks. Quick keys that last ran on the same worker share tasks. A slow key, or one whose
// elements may have killed workers, gets a task of its own.
void RemoteKeyedAccumulateNode::submit_ready() {
  if (ready_.empty()) return;
  const std::size_t threads = tasks_.threads();
  std::map<const std::string*, OpenTask> of_workers;
  for (Row* const row : ready_) {
    if (tasks_.batching().is_slow((*row)->pace) || (*row)->suspects > 0) {
      OpenTask alone;
      add_ready(*row, alone, threads);
      submit(alone);
    } else {
      add_ready(*row, of_workers[(*row)->worker.get()], threads);
    }
  }
  ready_.clear();
  for (auto& [worker, task] : of_workers) submit(task);
}

// Adds the state and the first elements of a key to the task. If the task is full, it is submitted and replaced first.
void RemoteKeyedAccumulateNode::add_ready(Row& row, OpenTask& task, std::size_t threads) {
  const Key& key = *row;
  // The task ends where a waiting snapshot does, because the snapshot needs the state at that point.
  const std::size_t most = std::min({key.suspects > 0 ? 1 : client::TaskLoad::kMostCalls, key.unfinished,
                                     key.owed.empty() ? SIZE_MAX : key.owed.front().elements});
  client::TaskLoad load;
  // Each result may be as large as the state.
  for (const KeyedRun::Element* each = key.first; load.has_room(most); each = each->next)
    load.add(1, each->value.size() + key.state.size());
  while (!tasks_.batching().add(task.load, key.pace, load, busy_keys_, threads)) submit(task);
  std::size_t elements = load.calls;
  task.shares.push_back({&row, elements});
  if (!task.worker) task.worker = key.worker;
  KeyedBatchWriter out(task.input);
  out.text(key.state);
  out.number(elements);
  for (const KeyedRun::Element* each = key.first; elements-- > 0; each = each->next) out.text(each->value);
}

void RemoteKeyedAccumulateNode::submit(OpenTask& task) {
  OpenTask full = std::exchange(task, {});
  const CellPtr cell = tasks_.submit(
      std::move(full.input), std::move(full.worker), port_->loop(),
      [this, shares = std::move(full.shares)](const CellPtr& done) { finished(shares, done->outcome()); });
  if (is_unneeded() && are_results_unneeded(*this)) port_->cancel(cell);
}

// ---- results ------------------------------------------------------------------------------------

// Takes the outcome of a task. Then it retries a stalled item, sets the timer for held results, and posts the next
// tasks.
void RemoteKeyedAccumulateNode::finished(const Shares& shares, const Outcome& outcome) {
  if (const std::exception_ptr error = check(shares, outcome)) {
    failed(shares, error);
  } else {
    KeyedBatchReader in(outcome.bytes());
    const WorkerNamePtr worker = tasks_.worker_named(in.text());
    std::size_t elements = 0;
    for (const Share& share : shares) {
      Key& key = share.row->change();
      if (in.is_at_end()) {  // The worker has stopped after a slow key, and this key may be slow too.
        key.pace = client::KeyBatching::kAlone;
        ready_.push_back(share.row);
        continue;
      }
      if (key.worker != worker) key.worker = worker;
      elements += share.elements;
      read_share(share, in);
    }
    warn_if_travel_dominates(travel_, *this, tasks_.stage(), outcome, elements);
  }
  if (stalled_) pump();
  if (!runs_.empty()) look_later();
  // The next tasks wait until the loop has handled the other results that have arrived, so that keys can share tasks.
  if (ready_.empty() || std::exchange(is_submit_posted_, true)) return;
  port_->loop()->post(while_alive([this] {
    is_submit_posted_ = false;
    submit_ready();
  }));
}

// Returns the error of the whole task, if there is one.
std::exception_ptr RemoteKeyedAccumulateNode::check(const Shares& shares, const Outcome& outcome) const {
  if (outcome.error) return outcome.error;
  KeyedBatchReader in(outcome.bytes());
  in.text();
  for (const Share& share : shares) {
    skip_results(in, share.elements);
    in.text();
    in.number();
    if (in.is_at_end()) break;
  }
  if (in.is_valid() && in.is_at_end()) return nullptr;
  return bad_result(tasks_.stage().function, "it has a wrong number of elements");
}

// Runs the elements of a failed task again in smaller tasks, until only the element or the key that is at fault fails.
void RemoteKeyedAccumulateNode::failed(const Shares& shares, const std::exception_ptr& error) {
  using client::Recovery;
  const bool has_several_keys = shares.size() > 1;
  const Recovery recovery = KeyedTasks::recovery_from(
      error,
      {.has_several_keys = has_several_keys, .has_several_calls = has_several_keys || shares.front().elements > 1});
  if (recovery == Recovery::kIsolateCalls || recovery == Recovery::kSeparateKeys) {
    for (const Share& share : shares) {
      Key& key = share.row->change();
      key.suspects = recovery == Recovery::kIsolateCalls ? share.elements : 0;
      key.pace = client::KeyBatching::kAlone;
      ready_.push_back(share.row);
    }
    return;
  }
  const std::exception_ptr its = of_whole_task(error);
  outages_.see(*this, its);
  for (const Share& share : shares) {
    Key& key = share.row->change();
    for (std::size_t i = 0; i < share.elements; ++i) {
      key.first->run->fail(*key.first, its);
      end_element(key);
    }
    end_share(share);
  }
}

// Reads the output for one key: a result or an error for each element, then the new state, and then the run time.
void RemoteKeyedAccumulateNode::read_share(const Share& share, KeyedBatchReader& in) {
  Key& key = share.row->change();
  {
    // The state changes before its results leave, so that a reader who has seen one finds the state.
    KeyedBatchReader ahead = in;
    skip_results(ahead, share.elements);
    const Change change(*this);
    key.state = ahead.text();
    key.is_readable = true;
  }
  for (std::size_t i = 0; i < share.elements; ++i) {
    if (const std::string_view result = in.text(); !result.empty()) {
      key.first->run->finish(*key.first, share.row->key(), result);
    } else {
      AccumulateItem item;
      const std::string why = decode_error(in.text(), item);
      const auto error = why.empty() ? tasks_.error_of(item) : bad_result(tasks_.stage().function, why);
      outages_.see(*this, error);
      key.first->run->fail(*key.first, error);
    }
    end_element(key);
  }
  in.text();
  key.pace = tasks_.batching().observe(key.pace, Duration(in.number()), share.elements);
  end_share(share);
}

// Removes the key's first element from its list, and destroys that element's run if the whole run is finished.
void RemoteKeyedAccumulateNode::end_element(Key& key) {
  const KeyedRun& run = *std::exchange(key.first, key.first->next)->run;
  if (run.is_finished()) runs_.erase(run.position);
}

// Gives the key's state to the snapshots that have waited for these elements. The key then becomes ready or idle.
void RemoteKeyedAccumulateNode::end_share(const Share& share) {
  Key& key = share.row->change();
  key.unfinished -= share.elements;
  if (key.suspects > 0) --key.suspects;
  for (Owed& owed : key.owed) owed.elements -= share.elements;
  for (; !key.owed.empty() && key.owed.front().elements == 0; key.owed.pop_front())
    key.owed.front().state.set(key.state);
  if (key.unfinished > 0) return ready_.push_back(share.row);
  --busy_keys_;
}

// ---- keys that become slow ----------------------------------------------------------------------

void RemoteKeyedAccumulateNode::look_later() {
  if (std::exchange(is_looking_, true)) return;
  const Duration longest = gate_->limit().keeps_runs_short() ? kHeldResultsThatOvertake : kHeldResults;
  port_->remind(std::chrono::steady_clock::now() + longest,
                [loop = port_->loop(), look = while_alive([this] { look(); })](TimePoint) { loop->post(look); });
}

// Divides each run that has held finished results back at two calls of this function, so that these results leave.
void RemoteKeyedAccumulateNode::look() {
  is_looking_ = false;
  for (KeyedRun& run : runs_) {
    if (!run.holds_results()) continue;
    if (std::exchange(run.has_held_results, true)) {
      run.divide();
    } else {
      look_later();
    }
  }
}

}  // namespace penstock::detail
