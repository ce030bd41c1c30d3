// Lets workers make the calls of keyed_process() in advance. It divides the keys among tasks, collects the effects of
// their calls, and later hands these to the node one call at a time. round_bytes.hpp has the format of the tasks.
#include "client/keyed/round_tasks.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/streams/outages.hpp"
#include "client/streams/remote_outcome.hpp"
#include "penstock/client.hpp"
#include "penstock/detail/codec/pointer_free.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "runtime/graph/slow_path.hpp"

namespace penstock::detail {
namespace {

// This limits both the input of a round and its effect logs. The other calls wait for another round.
constexpr std::size_t kMostBytesOfRound = std::size_t{32} << 20;

Stage stage_of_key_calls(const StageSpec& spec) {
  auto stage = make_stage(*spec.entry, spec.constants);
  if (!stage.ok()) throw Error(std::string(stage.status().message()));
  return *std::move(stage);
}

// Turns the error into an outage. No error policy may skip the elements of a key because its state cannot travel.
std::exception_ptr outage_of_key(const NodeBase& node, const std::exception_ptr& error) {
  if (is_outage(error)) return error;
  return std::make_exception_ptr(
      Unavailable("a state or a result of '" + node.name() + "' cannot travel: " + Failure{error, ""}.text()));
}

// Reads the kind of the next effect. It skips cancelled timers together with their times.
KeyEffect::Kind next_effect_in(RoundReader& effect_log) {
  for (;; effect_log.plain<EventNanos>()) {
    if (const char kind = effect_log.plain<char>(); kind != kCancelledTimer) return static_cast<KeyEffect::Kind>(kind);
  }
}

// Applies the effects of the next call in the log. Returns the encoded AccumulateItem if that call has thrown.
std::string_view replay_call(RoundReader& effect_log, absl::FunctionRef<void(const KeyEffect&)> apply) {
  using Is = KeyEffect::Kind;
  for (;;) {
    KeyEffect effect{next_effect_in(effect_log)};
    if (effect.kind == Is::kReturn) return {};
    if (effect.kind == Is::kThrow) return effect_log.text();
    if (effect.kind == Is::kResult) effect.bytes = effect_log.text();
    if (effect.kind == Is::kTimer) effect.time = effect_log.plain<EventNanos>();
    apply(effect);
  }
}

// Visits at most `most` timers that are due up to `until`, earliest first. The first lambda makes the search skip none.
void each_timer_until(const SortedRuns<KeyTimers::Timer>& timers, EventNanos until, std::size_t most,
                      absl::FunctionRef<void(const KeyTimers::Timer&)> visit) {
  timers.each_from([](const KeyTimers::Timer& /*timer*/) { return false; },
                   [&](const KeyTimers::Timer& timer) {
                     if (timer.time > until) return false;
                     visit(timer);
                     return --most > 0;
                   });
}

}  // namespace

RoundTasks::RoundTasks(KeyedRounds& typed, NodeBase& node, StepBatch& batch, const KeyTimers* timers,
                       const Client& client, const StageSpec& stage, const KeyedProcessOptions& options)
    : typed_(typed),
      node_(node),
      batch_(batch),
      timers_(timers),
      tasks_(node, client.port(), stage_of_key_calls(stage), client.options()),
      expire_after_(options.expire_after.value_or(Duration::zero())) {}

// ---- sending

bool RoundTasks::needs_round(KeyNumber number) {
  const StepBatch::Key& key = batch_.key(number);
  // While the client makes the calls itself, a key whose task has failed still goes to a worker.
  return key.effect_log.empty() && !key.error && (!runs_here_ || key.runs_alone);
}

void RoundTasks::begin_round(KeyNumber needed, absl::AnyInvocable<void()> then) {
  began_ = std::chrono::steady_clock::now();
  then_ = std::move(then);
  tasks_.set_name(node_.name());
  write_round(batch_.key(needed).runs_alone ? std::vector{needed} : choose_keys(needed));
  for (Task& task : round_) submit(task);
}

// Each round divides its keys differently, so only its first task prefers a worker. That is enough to keep small
// rounds on one worker, and it leaves the scheduler free to balance large ones.
void RoundTasks::submit(Task& task) {
  const std::shared_ptr<Loop> loop = node_.context().domain->shared_loop();
  // The round ends with its last task. A task that has failed in the client is awaited like the others.
  const auto settled = [this](const CellPtr& /*task*/) {
    if (!tasks_.is_busy()) end_round();
  };
  if (!task.cell) {
    try {
      task.cell = tasks_.submit(std::move(task.input), is_first(task) ? last_worker_ : nullptr, loop, settled);
      return;
    } catch (...) {
      task.cell = failed_cell(std::current_exception());
    }
  }
  tasks_.await(task.cell, loop, settled);
}

// Returns the keys that have calls in the rest of the batch, but no effect log.
std::vector<KeyNumber> RoundTasks::choose_keys(KeyNumber needed) {
  std::vector<KeyNumber> chosen;
  const auto choose = [&](KeyNumber number) {
    StepBatch::Key& key = batch_.key(number);
    if (needs_round(number) && !key.runs_alone && !std::exchange(key.is_chosen, true)) chosen.push_back(number);
  };
  if (batch_.elements.empty() && effect_logs_ == 0 && !has_failed_) {
    // The batch has only timers, and no key has an effect log or an error. The timers of all keys may fire in one
    // batch, so the keys of earlier rounds lose their numbers, which bounds the memory. The needed key has the first
    // timer, and is chosen below.
    batch_.keys.clear();
    typed_.forget_key_numbers();
  } else {
    choose(needed);
  }
  for (KeyNumber number = 0; number < batch_.elements_left.size(); ++number) {
    if (batch_.elements_left[number] > 0) choose(number);
  }
  if (timers_ != nullptr) {
    each_timer_until(timers_->all(), batch_.until, kMostStepsInBatch,
                     [&](const KeyTimers::Timer& timer) { choose(typed_.key_of_timer(*timer.own)); });
  }
  for (const KeyNumber number : chosen) batch_.keys[number].is_chosen = false;
  return chosen;
}

// Divides the keys among the tasks of round_, and writes their input. A task that cannot be written gets a failed cell.
void RoundTasks::write_round(std::span<const KeyNumber> keys) {
  // The calls of a key are estimated by its elements. A key that has only timers counts as one call.
  const auto calls_of = [this](KeyNumber number) {
    return number < batch_.elements_left.size() ? std::max(batch_.elements_left[number], 1U) : 1U;
  };
  std::size_t calls = 0;
  for (const KeyNumber number : keys) calls += calls_of(number);
  const std::size_t calls_per_task = tasks_.batching().calls_per_task(calls, threads());
  const bool is_alone = batch_.keys[keys.front()].runs_alone;
  // The keys and calls share the round's bytes for effect logs. An allowance of 0 ends a log after its first call, so a
  // key that runs alone makes one call in each task.
  const RoundHead head{batch_.until, expire_after_.count(), is_alone ? 0 : kMostBytesOfRound / (calls + keys.size())};
  for (std::size_t bytes = 0; !keys.empty() && bytes < kMostBytesOfRound;) {
    Task& task = round_.emplace_back();
    try {
      std::string input;
      for (client::TaskLoad load; !keys.empty() && load.has_room(calls_per_task);) {
        const KeyNumber number = task.keys.emplace_back(keys.front());
        keys = keys.subspan(1);
        const std::size_t before = input.size();
        write_key(number, input);
        load.add(calls_of(number), input.size() - before);
      }
      bytes += input.size();
      append_bytes(head, task.input);
      KeyedBatchWriter(task.input).text(input);
    } catch (...) {
      task.cell = failed_cell(std::current_exception());
    }
  }
  write_elements(is_alone ? 1 : batch_.steps.size() - batch_.done_steps);
}

// Appends the elements of the next steps to the tasks that have their keys.
void RoundTasks::write_elements(std::size_t steps) {
  // Says in which task a key is, and at which position. The default stands for a key that is not in this round.
  struct Place {
    std::uint32_t task = UINT32_MAX;
    std::uint32_t position = 0;
  };
  std::vector<Place> places(batch_.elements_left.size());
  for (std::uint32_t task = 0; task < round_.size(); ++task) {
    for (std::uint32_t position = 0; position < round_[task].keys.size(); ++position) {
      if (const KeyNumber number = round_[task].keys[position]; number < places.size())
        places[number] = {task, position};
    }
  }
  const char* bytes = batch_.elements.data() + batch_.done_bytes;
  for (const StepBatch::Step& step : std::span(batch_.steps).subspan(batch_.done_steps, steps)) {
    if (const Place place = step.element.key < places.size() ? places[step.element.key] : Place();
        place.task < round_.size()) {
      append_bytes(place.position, round_[place.task].input);
      round_[place.task].input.append(bytes, step.bytes);
    }
    bytes += step.bytes;
  }
}

// Appends a key with its state and its due timers. It also notes the address of the state, for prefetching.
void RoundTasks::write_key(KeyNumber number, std::string& out) {
  key_bytes_.clear();
  state_bytes_.clear();
  const KeyFacts facts = typed_.encode_key(number, key_bytes_, state_bytes_);
  batch_.keys[number].slot = facts.state;
  KeyedBatchWriter texts(out);
  texts.text(key_bytes_);
  texts.text(state_bytes_);
  KeyHead head{facts.used.count(), 0, 0};
  std::string times;
  if (facts.timers != nullptr) {
    each_timer_until(facts.timers->timers, batch_.until, SIZE_MAX, [&](const KeyTimers::Timer& timer) {
      append_bytes(timer.time, times);
      ++head.due_timers;
    });
    head.later_timers = facts.timers->timers.size() - head.due_timers;
  }
  append_bytes(head, out);
  out += times;
}

// ---- receiving

// Takes the results of all tasks of the round, updates the estimates of their costs, and lets the node continue.
void RoundTasks::end_round() {
  RoundCosts all{};
  const std::size_t timers_before = more_timers_;
  std::int64_t longest = 0;
  for (const Task& task : round_) {
    try {
      const RoundCosts costs = read_effect_logs(task);
      longest = std::max(longest, costs.call_nanos);
      all = {all.calls + costs.calls, all.call_nanos + costs.call_nanos, all.state_nanos + costs.state_nanos,
             all.state_bytes + costs.state_bytes};
    } catch (...) {
      fail(task,
           node_.snapshotter() != nullptr ? in_persisted_graph(std::current_exception()) : std::current_exception());
    }
  }
  if (timers_ != nullptr && more_timers_ > timers_before) keep_timers_in_limit();
  round_.clear();
  tasks_.batching().observe_round(Duration(all.call_nanos), all.calls);
  overhead_ += std::chrono::steady_clock::now() - began_ - std::chrono::nanoseconds(longest);
  if (travel_.add_round(all.calls, all.state_bytes, Duration(all.state_nanos), Duration(all.call_nanos))) {
    note_slow_path(node_,
                   "spends more time on sending its states and elements to the workers than on its functions. Call "
                   "gather() before it, or make the states smaller");
  }
  std::exchange(then_, nullptr)();
}

// Gives each key of the task its effect log and its last state. Throws if the task has failed or its output is invalid.
RoundCosts RoundTasks::read_effect_logs(const Task& task) {
  const Outcome& outcome = task.cell->outcome();
  if (outcome.error) std::rethrow_exception(outcome.error);
  RoundReader in(outcome.bytes());
  if (const std::string_view worker = in.text(); is_first(task)) last_worker_ = tasks_.worker_named(worker);
  for (const KeyNumber number : task.keys) {
    StepBatch::Key& key = batch_.keys[number];
    key.owner = task.cell;
    ++effect_logs_;
    key.effect_log = RoundReader(in.text());
    if (key.effect_log.empty()) throw Unavailable("a task of '" + node_.name() + "' has skipped a key");
    key.state = in.text();
    const auto tail = in.plain<KeyTail>();
    key.calls_before_state = tail.calls_before_state;
    more_timers_ += tail.more_timers;
  }
  const auto costs = in.plain<RoundCosts>();
  // The figures come from another process, so they are limited to keep their sums from overflowing.
  const auto sane = [](std::int64_t figure) { return std::clamp<std::int64_t>(figure, 0, std::int64_t{1} << 40); };
  return {sane(costs.calls), sane(costs.call_nanos), sane(costs.state_nanos), sane(costs.state_bytes)};
}

// The client cannot know how many calls a task has made, because calls set timers. So it assumes several keys and calls
// unless the task was made for a key that runs alone.
void RoundTasks::fail(const Task& task, const std::exception_ptr& error) {
  using client::Recovery;
  has_failed_ = true;
  const bool is_shared = !batch_.keys[task.keys.front()].runs_alone;
  const Recovery recovery =
      KeyedTasks::recovery_from(error, {.has_several_keys = is_shared, .has_several_calls = is_shared});
  for (const KeyNumber number : task.keys) {
    StepBatch::Key& key = batch_.keys[number];
    drop_effect_log(key);
    if (recovery == Recovery::kIsolateCalls || recovery == Recovery::kSeparateKeys) {
      key.runs_alone = true;
    } else {
      key.error = recovery == Recovery::kBlameState ? outage_of_key(node_, error) : error;
    }
  }
}

// At max_timers, wake_at() throws in the middle of a function. A worker cannot know when, because that depends on all
// keys. So near that limit, the client drops the effect logs and makes the remaining calls of the batch itself.
void RoundTasks::keep_timers_in_limit() {
  if (timers_->size() + more_timers_ <= timers_->limit()) return;
  runs_here_ = true;
  for (const Task& task : round_) {
    for (const KeyNumber number : task.keys) {
      StepBatch::Key& key = batch_.keys[number];
      // A key with an owner has got an effect log, so its task has succeeded, and the client may make its calls.
      if (key.owner) key.runs_alone = false;
      drop_effect_log(key);
    }
  }
  note_slow_path(node_, "runs its functions in the client, because it may reach max_timers. Raise max_timers");
}

// ---- replaying

// A node without timers skips no call, because each call counts as a use of its key.
bool RoundTasks::skip_silent_call(KeyNumber number) {
  StepBatch::Key& key = batch_.keys[number];
  RoundReader rest = key.effect_log;
  if (timers_ == nullptr || !key.has_state || next_effect_in(rest) != KeyEffect::Kind::kReturn) return false;
  key.effect_log = rest;
  if (rest.empty()) drop_effect_log(key);
  return true;
}

bool RoundTasks::replay(absl::FunctionRef<void(const KeyEffect&)> apply) {
  StepBatch::Key& key = batch_.keys.at(std::exchange(calling_, kNoKeyNumber));
  // An outage stays, and fails all calls of the key. Any other error fails only this call.
  if (key.error) std::rethrow_exception(is_outage(key.error) ? key.error : std::exchange(key.error, nullptr));
  if (key.effect_log.empty()) return false;
  std::exception_ptr error;
  try {
    // The worker returns only the key's last state. The node gets it at the first call that belongs to that state, so
    // that states_of() never shows a state that is older than the emitted results.
    if (!key.has_state && !key.state.empty() && key.calls_before_state-- == 0) {
      apply({KeyEffect::Kind::kState, key.state});
      key.has_state = true;
    }
    if (const std::string_view failure = replay_call(key.effect_log, apply); !failure.empty())
      error = tasks_.error_of(value_of<AccumulateItem>(Decoder(failure)));
  } catch (...) {
    // The user's exception is in `failure`. This one comes from the replay, for example from a state that cannot be
    // decoded.
    error = key.error = outage_of_key(node_, std::current_exception());
    has_failed_ = true;
  }
  if (key.effect_log.empty() || key.error) drop_effect_log(key);
  if (error) std::rethrow_exception(node_.snapshotter() != nullptr ? in_persisted_graph(error) : error);
  return true;
}

// replay() resets calling_. So if it is still set, the node has refused the call, and the rest of the key's log is
// wrong.
void RoundTasks::end_call() {
  if (calling_ != kNoKeyNumber) drop_effect_log(batch_.keys[std::exchange(calling_, kNoKeyNumber)]);
}

void RoundTasks::drop_effect_log(StepBatch::Key& key) {
  key.effect_log = RoundReader();
  key.has_state = false;
  if (std::exchange(key.owner, nullptr)) --effect_logs_;
}

Duration RoundTasks::end_batch() {
  effect_logs_ = more_timers_ = 0;
  runs_here_ = has_failed_ = false;
  return std::exchange(overhead_, {});
}

}  // namespace penstock::detail
