// The part of the scheduler's Core for the tasks of a worker that is presumed dead (absences.cpp). They go back into
// their queues, as after a death. But the worker may be alive and still run them. The core remembers each such attempt
// as a stray run (StrayRun), so that its work is not wasted.
//
// When the worker returns, it keeps the tasks that still wait in their queues. The others run twice, and the first
// result counts. The run that loses is cancelled only when its task has ended.
//
// A task is blamed for each worker that dies while running it, and fails after max_lost_workers such deaths. If the
// worker returns, the task is excused, which takes that blame back.
#include <algorithm>
#include <utility>

#include "scheduler/core/state.hpp"

namespace penstock::scheduler {
namespace {

auto find_stray(Worker& worker, TaskId task, std::uint32_t attempt) {
  const auto [first, end] = worker.strays.equal_range(task);
  const auto found =
      std::find_if(first, end, [&](const auto& each) { return each.second.assigned.attempt == attempt; });
  return found != end ? found : worker.strays.end();
}

// Returns whether the result of the run is valid for the task. It is not if the worker has loaded a wrong library
// meanwhile (`is_void`), or if only one of the two was divided. A divided batch keeps only one of its inputs.
bool can_stand_for(const StrayRun& run, const Task& task) {
  return run.is_usable && !run.assigned.is_void && run.was_divisible == task.divisible;
}

}  // namespace

// Requeues the tasks of a worker that is presumed dead. Tasks that are pinned to the worker stay there. So does a task
// that this blame would make fail, because the death is not certain.
void Core::State::release_tasks(Worker& worker) {
  // No supervisor has said which tasks were running, so was_running() guesses that these are the oldest ones.
  PresumedRunning was_running(worker);
  const bool with_others = worker.runs_several();
  for (Task* next = worker.assigned.front(); next != nullptr;) {
    Task& task = *std::exchange(next, TaskList::next(*next));
    StrayRun run{*task.assigned(), task.lane->placement, task.divisible};
    const bool has_begun = was_running(task);
    run.is_blamed = has_begun && !worker.leaving;
    if (task.is_pinned()) continue;
    // blame() raises `task.blamed`, and returns where the task may run next. Its flags say: the task was running,
    // others ran with it, it was a trial (quarantine.cpp), and the death is only presumed. Null stands for the missing
    // report.
    const std::uint32_t blamed_before = task.blamed;
    Placement placement = run.is_blamed
                              ? blame(task, {true, with_others, run.assigned.is_trial, true}, worker.name, nullptr)
                              : run.placement;
    if (has_begun && worker.leaving) placement = note_interruption(task);
    // `task.presumed` is the part of the blame that a returning worker may still take back.
    run.blame = task.blamed - blamed_before;
    task.presumed += run.blame;
    if (run.is_blamed && task.blamed >= options.max_lost_workers) {
      excuse(task, run, worker);
      continue;
    }
    std::get<Assigned>(task.state).resources = nullptr;  // The stray run keeps the resources.
    worker.strays.emplace(task.id(), std::move(run));
    ++statistics.counters.redispatched;
    requeue(task, std::move(placement));
  }
}

// Takes back the presumed death of a worker: its entry in the dashboard, and the blame of its tasks.
void Core::State::excuse(Worker& worker) {
  if (worker.absence && worker.absence->presumed_dead)
    history.retract_exit(worker.family_name, *worker.absence->presumed_dead);
  for (auto& [id, run] : worker.strays) {
    if (Task* const task = tasks.find(id)) excuse(*task, run, worker);
  }
}

// Takes back the blame for one run, and removes this death from the task's list of deaths.
void Core::State::excuse(Task& task, StrayRun& run, const Worker& worker) {
  if (!std::exchange(run.is_blamed, false)) return;
  // A certain death may have replaced the presumed one meanwhile, and that blame stays.
  const std::uint32_t undone = std::min(task.presumed, run.blame);
  task.presumed -= undone;
  task.blamed -= undone;
  std::vector<ErrorSample::Death>& known = deaths[task.id()];
  const auto last = std::ranges::find(known.rbegin(), known.rend(), worker.name, &ErrorSample::Death::worker);
  if (last != known.rend()) known.erase(std::prev(last.base()));
}

// Gives a worker that has returned the tasks of its stray runs, if they still wait in their queues.
void Core::State::take_back_tasks(Worker& worker) {
  cancel_needless_strays(worker);
  // The runs are adopted in the order of their dispatch, which is the order in which the worker runs them.
  std::vector<Stray> waiting;
  for (auto stray = worker.strays.begin(); stray != worker.strays.end(); ++stray) waiting.push_back(stray);
  std::ranges::stable_sort(waiting, {}, [](Stray stray) { return stray->second.assigned.since; });
  for (const Stray stray : waiting) {
    Task& task = *tasks.find(stray->first);
    if (task.waits() && can_stand_for(stray->second, task)) adopt(task, worker, stray);
  }
}

// Makes a stray run the regular run of its task.
void Core::State::adopt(Task& task, Worker& worker, Stray stray) {
  StrayRun run = std::move(worker.strays.extract(stray).mapped());
  detach(task);
  place(task, std::move(run.placement));
  run.assigned.counted_in = nullptr;
  attach(task, std::move(run.assigned));
}

// Notes that a stray run begins or ceases to wait for other tasks. Returns false if the event is not about a stray run.
bool Core::State::stray_waits(Worker& worker, const TaskWaits& event) {
  const auto stray = find_stray(worker, event.task, event.attempt);
  if (stray == worker.strays.end()) return false;
  stray->second.assigned.waits = event.waits;
  stray->second.assigned.wait_began = now;
  if (event.frees_resources) worker.stock->release(stray->second.assigned.resources);
  refresh_credit(worker);
  needs_dispatch = true;
  return true;
}

// Forgets a stray run that the worker has given back. Returns false if the task has none on this worker.
bool Core::State::stray_returned(Worker& worker, TaskId task) {
  const auto stray = worker.strays.find(task);
  if (stray == worker.strays.end()) return false;
  drop_stray(worker, stray);
  return true;
}

// Handles the outcome of a stray run. After a success, the run becomes the regular one, so that the caller accepts its
// result. A failure may be the worker's fault, and could send the task back into its queue. So only a success ends the
// other run of the task.
void Core::State::stray_finished(Worker& worker, const TaskFinished& event) {
  const auto stray = find_stray(worker, event.task, event.attempt);
  if (stray == worker.strays.end()) return;
  // The worker has divided the batch, and goes on with one input. So the run's final result will not fit the task.
  if (!event.running.empty()) {
    stray->second.is_usable = false;
    return;
  }
  Task* const task = tasks.find(event.task);
  // A result can also hold failures: all inputs of a batch have failed, or each call has thrown (`hidden_failure`).
  const bool has_succeeded =
      !std::holds_alternative<Failure>(event.result) && !event.all_failed && !event.hidden_failure;
  if (task == nullptr || !has_succeeded || !can_stand_for(stray->second, *task)) {
    drop_stray(worker, stray);
    return;
  }
  if (auto* const other = std::get_if<Assigned>(&task->state)) cancel_run(task->id(), *other);
  adopt(*task, worker, stray);
  needs_dispatch = true;
}

// Cancels the stray runs whose tasks have ended.
void Core::State::cancel_needless_strays(Worker& worker) {
  for (auto stray = worker.strays.begin(); stray != worker.strays.end();) {
    if (tasks.find(stray->first) != nullptr) {
      ++stray;
      continue;
    }
    cancel_run(stray->first, stray->second.assigned);
    stray = drop_stray(worker, stray);
  }
}

// Forgets a stray run, gives its resources and its thread back to the worker, and returns the next run.
Core::State::Stray Core::State::drop_stray(Worker& worker, Stray stray) {
  worker.stock->release(stray->second.assigned.resources);
  const auto next = worker.strays.erase(stray);
  worker.task_ended = now;
  refresh_credit(worker);
  needs_dispatch = true;
  return next;
}

}  // namespace penstock::scheduler
