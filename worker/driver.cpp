#include "worker/driver.hpp"

#include "penstock/detail/tasks/task_context.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <penstock/detail/check.hpp>
#include <penstock/error.hpp>

#include "proto/limits.hpp"
#include "worker/driver_round.hpp"

namespace penstock::worker {
namespace {

// Handles a large message in parts of this many tasks, so that the threads can lock the mutex in between.
constexpr std::size_t kTasksPerRound = 256;

// After a task that is shorter than this, a thread reads its next task itself, because waking it would take as long.
constexpr std::chrono::microseconds kBriefTask{50};

// An idle thread may keep an input of this size, because freeing it early would delay its next task.
constexpr std::size_t kSmallInput = 64 << 10;

}  // namespace

void Inbound::clear() {
  plans.clear();
  tasks.clear();
  cancels.clear();
  are_copies = false;
  forgotten.clear();
  freed.clear();
  gone_clients.clear();
  skips.clear();
  uploaded = {};
  unpinned = {};
}

Driver::Driver(const CoreOptions& options, std::shared_ptr<ValueStore> values, bool is_replaceable)
    : values_(std::move(values)),
      is_replaceable_(is_replaceable),
      core_(options),
      run_slots_(options.threads),
      slots_(options.threads) {}

void Driver::connected(std::shared_ptr<Outbox> outbox) {
  std::vector<ValueStore::Value> values;  // destroyed after the mutex is released
  Round round(*this);
  values = values_->clear();
  round.handle(Connected{});
  plans_.clear();
  measured_.clear();
  outbound_.clear();
  outbound_bytes_ = 0;
  output_is_sent_ = output_.empty();
  held_ = false;  // of an earlier session
  outbox_ = std::move(outbox);
  writing_ = true;
  follow_core();
}

void Driver::disconnected() {
  std::shared_ptr<Outbox> last;  // destroyed after the mutex is released
  std::vector<ValueStore::Value> values;
  std::vector<std::stop_source> to_stop;
  {
    Round round(*this);
    values = values_->clear();
    round.handle(Disconnected{});
    for (Slot& slot : slots_) {
      slot.outlives_session = true;
      orphan(slot, to_stop);
    }
    printed_.end_session();
    told_abandoned_ = {};
    plans_.clear();
    outbound_.clear();
    outbound_bytes_ = 0;
    if (outbox_) outbox_->wake_reader();
    last = std::move(outbox_);
    outbox_.reset();
  }
  stop_requests_.add(std::move(to_stop));
}

void Driver::arrived(Inbound& inbound) {
  {
    Round round(*this);
    if (!outbox_) {  // the session was refused
      inbound.clear();
      return;
    }
    round.handle(SchedulerHeard{inbound.clock});
    if (!inbound.uploaded.results.empty()) round.handle(std::move(inbound.uploaded));
    for (Inbound::Plan& plan : inbound.plans) {
      round.handle(PlanArrived{plan.plan, plan.runnable->fixed_batches});
      plans_[plan.plan] = std::move(plan.runnable);
    }
  }
  for (std::size_t begin = 0; begin < inbound.tasks.size(); begin += kTasksPerRound) {
    const std::size_t end = std::min(begin + kTasksPerRound, inbound.tasks.size());
    Round round(*this);
    for (std::size_t i = begin; i < end; ++i) round.handle(std::move(inbound.tasks[i]));
  }
  for (const InputSkipped& skip : inbound.skips) {
    Round round(*this);
    round.handle(skip);
  }
  if (!inbound.cancels.empty() || !inbound.forgotten.empty() || !inbound.gone_clients.empty()) {
    std::sort(inbound.cancels.begin(), inbound.cancels.end());
    std::vector<std::stop_source> to_stop;
    {
      Round round(*this);
      disown(inbound, to_stop);
      if (!inbound.cancels.empty()) round.handle(TasksCancelled{std::move(inbound.cancels), inbound.are_copies});
      for (const PlanId plan : inbound.forgotten) round.handle(PlanForgotten{plan});
    }
    stop_requests_.add(std::move(to_stop));
  }
  if (!inbound.unpinned.keys.empty()) {
    Round round(*this);
    round.handle(std::move(inbound.unpinned));
  }
  if (!inbound.freed.empty()) values_->free(inbound.freed);
  for (const ClientId client : inbound.gone_clients) values_->drop(client);
  inbound.clear();
}

bool Driver::flush() {
  const Round round(*this);
  return std::exchange(held_, false);
}

void Driver::report(const Usage& usage, std::string output) {
  Round round(*this);
  usage_ = usage;
  printed_.renew_limits();
  if (output != output_) {
    output_ = std::move(output);
    output_is_sent_ = false;
  }
  round.handle(StatusDue{});
}

const Job* Driver::first(std::uint32_t thread) {
  detail::UniqueLock lock(mutex_);
  return await(thread, lock);
}

const Job* Driver::next(std::uint32_t thread, Result&& result, Duration run, std::string lines) {
  // Frees large objects, such as a value that is no longer needed, after the mutex is released.
  std::shared_ptr<const StoredValue> value;
  if (const Kept* kept = std::get_if<Kept>(&result)) value = kept->value;
  absl::Cord input, kept_input;
  Round round(*this);
  Slot& slot = slots_[thread];
  input.swap(slot.job.input);
  kept_input.swap(slot.job.kept);
  slot.assigned = false;
  slot.waits = false;
  if (slot.outlives_session) {
    slot.job.meter = {};
  } else {
    measured(slot.job);
  }
  if (std::exchange(slot.lost, false)) --lost_threads_;
  if (slot.timed_out) {
    const auto* const failure = std::get_if<Failure>(&result);
    result = timed_out(*slot.job.plan, std::exchange(slot.setup, {}),
                       failure != nullptr ? failure->output : std::move(lines));
  }
  round.handle(ThreadFinished{thread, std::move(result), run});
  if (slot.assigned && !stopped_) {
    if (may_hold(run)) {
      round.hold();
      if (!std::exchange(held_, true)) outbox_->remind(longest_hold(run));
    }
    return &slot.job;
  }
  round.settle();
  // The thread may now sleep for long, and must not keep large objects alive meanwhile.
  if (value || input.size() > kSmallInput) {
    round.without_lock([&] {
      value.reset();
      input.Clear();
    });
  }
  return await(thread, round.lock(), run < kBriefTask);
}

void Driver::waits(ThreadWaits event, absl::FunctionRef<void(std::uint32_t)> start) {
  const std::uint32_t thread = event.thread;
  Round round(*this);
  if (slots_[thread].waits) return;  // the task was asked to stop and continues without a run slot
  if (!core_.may_wait()) {
    throw Error("this task cannot wait for other tasks, because " + std::to_string(kMaxWaitingTasks) +
                " tasks on this worker already do, its limit. Submit fewer such tasks at a time");
  }
  if (core_.needs_thread_to_wait()) {
    const std::uint32_t added = core_.next_thread();
    if (added == slots_.size()) slots_.emplace_back();
    start(added);  // if this throws, the next thread gets the slot
    core_.add_thread();
  }
  slots_[thread].waits = true;
  round.handle(std::move(event));
}

void Driver::wants_on(std::uint32_t thread) {
  Round round(*this);
  Slot& slot = slots_[thread];
  const auto may_go_on = [&] {
    mutex_.assume_held();
    return !slot.waits || slot.stopping || stopped_;
  };
  if (!may_go_on()) round.handle(ThreadWantsOn{thread});
  if (!may_go_on()) {
    round.settle();
    slot.wake.wait(round.lock().native(), may_go_on);
  }
  if (slot.waits) round.handle(ThreadGoesOn{thread});
}

void Driver::leave(bool is_stuck) {
  leaving_ = true;
  Round round(*this);
  for (Slot& slot : slots_) ask_for_snapshot(slot);
  round.handle(LeaveRequested{is_stuck});
}

bool Driver::has_left() const {
  const detail::MutexLock lock(mutex_);
  return left_;
}

bool Driver::is_idle() const {
  const detail::MutexLock lock(mutex_);
  return std::ranges::none_of(slots_, &Slot::assigned);
}

void Driver::stop() {
  std::vector<std::stop_source> to_stop;
  {
    const detail::MutexLock lock(mutex_);
    stopped_ = true;
    if (outbox_) outbox_->wake_reader();
    for (Slot& slot : slots_) {
      slot.wake.notify_one();
      disown(slot, to_stop);
    }
  }
  stop_requests_.add(std::move(to_stop));
}

Snapshot Driver::snapshot() const {
  const detail::MutexLock lock(mutex_);
  return core_.snapshot();
}

void Driver::apply(Round& round, Execute& action) {
  Slot& slot = slots_[action.thread];
  const auto plan = plans_.find(action.plan);
  PENSTOCK_CHECK(plan != plans_.end() && !slot.assigned);
  slot.job.task = action.task;
  slot.job.attempt = action.attempt;
  slot.job.input = std::move(action.input);
  slot.job.kept = std::move(action.kept);
  slot.job.client = action.client;
  slot.job.resources = std::move(action.resources);
  slot.job.account = action.account;
  slot.job.output_session = printed_.session();
  slot.job.begun.store(0, std::memory_order_relaxed);
  slot.job.batch.reset(action.skipped);
  slot.job.divisible = action.divisible;
  slot.job.snapshots.begin(*this, action.thread, action.snapshot);
  slot.saves_at.reset();
  // Consecutive tasks mostly have the same plan. Then its reference count, which all threads share, does not change.
  if (slot.job.plan != plan->second) {
    slot.job.plan = plan->second;
    slot.job.meter.restart();
  }
  slot.assigned = true;
  slot.unwanted = false;
  slot.outlives_session = false;
  slot.orphaned = false;
  slot.timed_out = false;
  // The previous task was asked to stop, or will be. This must not reach the next task.
  if (std::exchange(slot.stopping, false)) slot.job.stop = std::stop_source();
  slot.due = slot.grace_end = TimePoint::max();
  if (slot.job.kept.empty()) watch_time(slot, slot.job.plan->timeout);
  if (slot.asleep) round.wake(slot);
  if (slot.reads && outbox_) outbox_->wake_reader();
}

Driver::TimePoint Driver::check_time(TimePoint now) {
  std::vector<std::stop_source> to_stop;
  TimePoint next = TimePoint::max();
  {
    Round round(*this);
    next_check_ = TimePoint::min();  // the caller need not be woken
    for (std::uint32_t thread = 0; thread < slots_.size(); ++thread) {
      Slot& slot = slots_[thread];
      if (!slot.assigned) continue;
      if (is_overdue(thread, now, to_stop)) {
        round.handle(TaskOverdue{thread, timed_out(*slot.job.plan, slot.setup, slot.job.output.last_lines())});
      }
      if (const RunningBatch& batch = slot.job.batch; batch.begun() > 0)
        round.handle(BatchObserved{thread, batch.begun(), batch.size()});
      next = std::min({next, slot.due, slot.grace_end, watch_snapshots(slot, now)});
    }
    round.handle(Tick{});
    next = std::min(next, core_.next_tick());
    if (hand_over_end_ && (now >= *hand_over_end_ || values()->count() == 0)) hand_over_end_.reset();
    if (hand_over_end_) next = std::min(next, now + std::chrono::milliseconds(10));
    next_check_ = next;
  }
  stop_requests_.add(std::move(to_stop));
  return next;
}

void Driver::give_up_running_tasks(const Failure& failure) {
  const std::stop_source* const own_task = detail::task_context().stop;
  Round round(*this);
  for (std::uint32_t thread = 0; thread < slots_.size(); ++thread) {
    Slot& slot = slots_[thread];
    if (own_task != nullptr && own_task != &slot.job.stop) continue;
    if (!slot.assigned || slot.waits || std::exchange(slot.lost, true)) continue;
    ++lost_threads_;
    last_lost_task_ = slot.job.plan->functions;
    slot.due = slot.grace_end = TimePoint::max();
    Failure own = failure;
    own.task = last_lost_task_;
    round.handle(TaskOverdue{thread, std::move(own)});
  }
  is_trapped_ = true;
  check_time_at(std::chrono::steady_clock::now());
}

void Driver::apply(Round& round, GoOn& action) {
  Slot& slot = slots_[action.thread];
  slot.waits = false;
  round.wake(slot);
}

void Driver::apply(Round& round, DropPlan& action) {
  const auto plan = plans_.find(action.plan);
  round.drop(std::move(plan->second));
  plans_.erase(plan);
}

void Driver::apply(Round&, SendWaits& action) { outbound_.waits.push_back(action); }

void Driver::apply(Round&, SendReturned& action) { outbound_.returned.push_back(action.task); }

void Driver::apply(Round&, SendLeaving&) { outbound_.leaving = true; }

// A client frees each result that it has fetched. It may also leave some, so the wait has a limit.
void Driver::apply(Round&, Left&) {
  constexpr std::chrono::seconds kLeastWait{2};
  constexpr std::uint64_t kBytesPerMillisecond = 50'000;
  constexpr std::uint64_t kMostAwaitedBytes = std::uint64_t{1} << 30;
  left_ = true;
  if (values()->count() == 0 || !outbox_) return;
  const TimePoint now = std::chrono::steady_clock::now();
  hand_over_end_ = now + kLeastWait +
                   std::chrono::milliseconds(std::min(values()->bytes(), kMostAwaitedBytes) / kBytesPerMillisecond);
  check_time_at(now);
}

void Driver::apply(Round&, SkipInput& action) { slots_[action.thread].job.batch.skip(action.input); }

void Driver::apply(Round& round, Divide& action) {
  const Job& job = slots_[action.thread].job;
  auto division = job.batch.divide();
  if (!division) return;
  SendDone done{.task = job.task,
                .attempt = job.attempt,
                .result = std::move(division->results),
                .running = std::move(division->running)};
  apply(round, done);
}

void Driver::follow_core() {
  check_time_at(core_.next_tick());
  if (core_.abandoned_counts() == told_abandoned_ || !outbox_) return;
  told_abandoned_ = core_.abandoned_counts();
  outbound_.abandoned = abandoned();
}

// Queued tasks wait for much longer than this anyway.
const Job* Driver::await(std::uint32_t thread, detail::UniqueLock& lock, bool may_read) {
  Slot& slot = slots_[thread];
  if (!slot.assigned && core_.has_spare_thread()) {
    core_.remove_thread(thread);
    return nullptr;
  }
  if (!slot.assigned) slot.job.plan.reset();  // it may own a broadcast value
  if (!slot.assigned && outbox_) may_read ? read_own_task(slot, lock) : outbox_->stop_reading();
  slot.asleep = true;
  slot.wake.wait(lock.native(), [&]() PENSTOCK_REQUIRES(mutex_) { return slot.assigned || stopped_; });
  slot.asleep = false;
  return stopped_ ? nullptr : &slot.job;
}

// The analysis cannot follow a lock that is an argument.
void Driver::read_own_task(Slot& slot, detail::UniqueLock& lock) PENSTOCK_NOT_ANALYSED {
  std::shared_ptr<Outbox> outbox = outbox_;
  // The poller pauses when the thread leaves with its task, which would keep other threads waiting for theirs.
  const bool may_sleep = slots_.size() == 1;
  slot.reads = true;
  lock.unlock();
  outbox->read_until(may_sleep, [&] {
    const detail::MutexLock same(mutex_);
    return slot.assigned || stopped_ || outbox_ != outbox;
  });
  outbox.reset();
  lock.lock();
  slot.reads = false;
}

}  // namespace penstock::worker
