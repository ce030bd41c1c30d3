// The part of the worker's Core that keeps a slow task from holding up others. Its batch is divided, so that the other
// inputs can run elsewhere. If all threads run slow tasks, the queue is returned to the scheduler.
//
// A task, or an input of a batch, is slow when it has run several times as long as the last tasks of its plan. The
// system may also have suspended its thread for a moment. So the more there is to move, the longer the core waits.
#include <algorithm>
#include <chrono>
#include <utility>

#include "proto/limits.hpp"
#include "worker/core/core.hpp"

namespace penstock::worker {
namespace {

// The patience of a plan is the run time after which its tasks count as slow: see learn_patience().
constexpr Duration kLeastPatience = std::chrono::milliseconds(1);
constexpr Duration kMostPatience = 2 * kLongTask;
// A task is slow after this multiple of the usual run time.
constexpr int kUsualRuns = 4;

// The further wait for each task or input that would move, and for each byte.
constexpr Duration kWaitToMoveTask = std::chrono::microseconds(50);
constexpr Duration kWaitToMoveByte = std::chrono::nanoseconds(10);

Duration wait_to_move(std::size_t tasks, std::size_t bytes) {
  return std::min(
      kWaitToMoveTask * static_cast<Duration::rep>(tasks) + kWaitToMoveByte * static_cast<Duration::rep>(bytes),
      kLongTask);
}

// Returns a further wait for batches with many inputs. Each look at a batch wakes a thread, which costs as much as
// dozens of short tasks. So large batches are looked at less often.
Duration wait_for_inputs(std::size_t inputs) { return wait_to_move(std::min(inputs, kMostCountedInputs), 0); }

}  // namespace

// Updates the plan's *patience*: the time after which its tasks count as slow. The shorter one of two runs counts, so
// that one slow task does not excuse the next.
void Core::learn_patience(PlanId plan, Duration run) {
  const auto found = plans_.find(plan);
  if (found == plans_.end()) return;
  const Duration usual = std::min(run, std::exchange(found->second.last_run, run));
  found->second.patience = std::min(kLeastPatience + kUsualRuns * usual, kMostPatience);
}

// Sets the times at which a task that starts now becomes slow, and at which its batch is divided.
void Core::watch(Running& running, const Queued& task) {
  const Plan& plan = plans_.at(task.plan);
  running.plan = task.plan;
  running.patience = plan.patience;
  running.slow_at = now_ + plan.patience;
  running.divisible = task.divisible;
  if (task.divisible && !plan.fixed_batches) running.divide_at = running.slow_at + wait_for_inputs(task.inputs);
  next_tick_ = std::min(next_tick_, running.divide_at);
}

// Makes sure that a Tick comes to return the queue, if the added task may move to another worker.
void Core::watch_queue(const Queued& added) {
  if (added.movable && !std::exchange(watches_queue_, true)) next_tick_ = std::min(next_tick_, return_time());
}

// Returns the time at which the queue is returned, unless a thread makes progress before.
TimePoint Core::return_time() const {
  TimePoint all_slow = TimePoint::min();
  for (const std::optional<Running>& running : threads_) {
    if (running && !running->waits) all_slow = std::max(all_slow, running->slow_at);
  }
  const Queued& first = queue_.front();
  if (!first.kept.empty()) return all_slow + kLongTask;  // stored inputs are large
  return all_slow + wait_to_move(queue_.size(), queue_.size() * first.input.size()) +
         wait_for_inputs(queue_.size() * first.inputs);
}

// Cancels one input of a batch that runs or is queued.
void Core::on(InputSkipped&& event, Actions& out) {
  for (std::uint32_t thread = 0; thread < threads_.size(); ++thread) {
    std::optional<Running>& running = threads_[thread];
    if (!running || running->task != event.task || !is_awaited(*running) || !running->divisible) continue;
    out.emplace_back(SkipInput{thread, event.input});
    running->divide_at = std::min(running->divide_at, running->slow_at);  // the input may be running
    next_tick_ = std::min(next_tick_, running->divide_at);
    return;
  }
  const auto queued = std::ranges::find(queue_, event.task, &Queued::task);
  if (queued != queue_.end() && queued->skipped.size() < proto_limits::kMostInBatch)
    queued->skipped.push_back(event.input);
}

// The driver reports the progress of a batch before each Tick. If another input has begun, its patience starts now.
void Core::on(BatchObserved&& event, Actions& /*out*/) {
  std::optional<Running>& running = threads_.at(event.thread);
  if (!running) return;
  if (event.size == 1) {
    running->divide_at = TimePoint::max();
  } else if (std::exchange(running->begun, event.begun) != event.begun) {
    running->slow_at = now_ + running->patience;
    if (running->divide_at != TimePoint::max()) running->divide_at = running->slow_at + wait_to_move(event.size, 0);
  }
}

// Divides the batches that are due, returns the queue if all threads are slow, and sets the time of the next Tick.
void Core::on(Tick&& /*event*/, Actions& out) {
  next_tick_ = TimePoint::max();
  for (std::uint32_t thread = 0; thread < threads_.size(); ++thread) {
    std::optional<Running>& running = threads_[thread];
    // A task is awaited if the scheduler of the present session still waits for its result.
    if (!running || !is_awaited(*running) || running->cancelled) continue;
    if (running->divide_at <= now_) {
      // The division may find no input running, so it is tried again later.
      if (running->begun > 0) out.emplace_back(Divide{thread});
      running->divide_at = now_ + running->patience;
    }
    next_tick_ = std::min(next_tick_, running->divide_at);
  }
  watches_queue_ = watches_queue_ && !queue_.empty();
  if (!watches_queue_) return;
  if (const TimePoint at = return_time(); at > now_) {
    next_tick_ = std::min(next_tick_, at);
  } else {
    return_queued(out, Which::kMovable);
    watches_queue_ = false;
  }
}

}  // namespace penstock::worker
