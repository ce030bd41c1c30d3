// Handles the end of a worker: finds the task that may have caused it, and dispatches the others again.
#include <algorithm>
#include <functional>

#include "proto/limits.hpp"
#include "proto/process_names.hpp"
#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {
namespace {

// How long the tasks of a worker that has crashed wait for its stack.
constexpr std::chrono::seconds kStackTimeout{10};
constexpr std::size_t kLongestStack = 4096;

// Even a task that runs alone gets neighbours while it waits for other tasks. It must not kill workers forever that way.
constexpr std::size_t kMostSharedDeaths = 10;

bool names(const WorkerExited& report, TaskId id) {
  return !report.asked_to_leave && std::binary_search(report.running.begin(), report.running.end(), id);
}

// A death in a setup has a known cause, however many tasks have waited for it.
bool names_several(const WorkerExited& report) { return report.running.size() > 1 && report.setup.empty(); }

// Returns false if somebody may simply have killed the process, or its connection may have broken.
bool is_own_fault(const WorkerExited* report) {
  constexpr int kKill = 9;
  return report != nullptr && (report->signal != kKill || !report->reason.empty());
}

ErrorSample::Death death_of(TimePoint at, std::string_view worker, const WorkerExited* report) {
  return {at, std::string(worker), cause_of_death(report), report != nullptr && !report->setup.empty()};
}

}  // namespace

void Core::State::on(WorkerExited& event) {
  std::sort(event.running.begin(), event.running.end());
  event.last_lines = last_part(event.last_lines);
  for (auto& [task, lines] : event.outputs) lines = last_part(lines);
  event.stack = shortened(event.stack, kLongestStack);
  const auto living = workers_by_name.find(event.name);
  Worker* const away = living != workers_by_name.end() && living->second->absence ? living->second : nullptr;
  // The worker has left in good order, but not because a user wanted that.
  if (event.asked_to_leave && !event.reason.empty()) {
    if (away != nullptr) give_up(*away);
    if (const auto found = awaited.find(event.name); found != awaited.end())
      found->second.until = now + options.session_timeout;
    return note_exit(event.name, now, &event);
  }
  if (LostWorker* lost = find_lost(event.name)) {
    if (event.stack_follows) return wait_for_stack(*lost, std::move(event));
    settle(*lost, &event);
    dispatch_all();
    return;
  }
  if (living == workers_by_name.end()) {
    ++statistics.counters.dropped_other;
    return;
  }
  // The report may have arrived before the end of the connection. lose_worker() will use it.
  living->second->exit_report = std::move(event);
  living->second->exit_reported = now;
  if (away != nullptr) give_up(*away);
}

void Core::State::lose_worker(Worker& worker, std::string_view why) {
  const std::optional<TimePoint> presumed_dead = worker.absence ? worker.absence->presumed_dead : std::nullopt;
  // A launcher retires the worker of a command that has ended. That does not undo an earlier loss.
  const bool clean = worker.leaving && !presumed_dead && worker.assigned.empty() && worker.strays.empty();
  if (!clean && !worker.is_alive) ++statistics.counters.workers_lost;
  if (clean) {
    log(Log::Level::kInfo, "worker " + in_quotes(worker.name) + " left");
    last_end = in_quotes(worker.name) + " left";
  } else if (!presumed_dead) {
    note_loss(worker, why);
  }
  if (worker.retired && !(worker.answered && clean)) remember_retired(worker.name);
  const bool took_work = worker.pool != nullptr && !worker.is_own_process();
  withdraw(worker);
  // A worker that has left returns only if its supervisor reports that it restarts the process.
  if (const auto found = awaited.find(worker.name); found != awaited.end() && found->second.until == TimePoint::max())
    found->second.until = now + options.exit_report_timeout;
  worker.lost_followers = lose_followers(worker);
  const bool fresh_report = has_fresh_report(worker);
  if (presumed_dead && fresh_report) {
    history.retract_exit(worker.family_name, *presumed_dead);
    // The blame for a presumed death rests on a guess of which tasks were running. The report knows that.
    for (auto& [id, run] : worker.strays) {
      Task* const task = tasks.find(id);
      if (task != nullptr && !names(*worker.exit_report, id)) excuse(*task, run, worker);
    }
  }
  if (worker.leaving || worker.is_alive) {
    settle_without_blame(worker);
  } else if (fresh_report && worker.exit_report->stack_follows) {
    LostWorker& lost = suspect(worker, &*worker.exit_report);
    wait_for_stack(lost, *std::move(worker.exit_report));
  } else if (fresh_report) {
    settle_with_report(worker, *worker.exit_report);
  } else if (worker.supervised && !presumed_dead) {
    suspect(worker, nullptr);
  } else {
    if (!presumed_dead) note_exit(worker.name, now, nullptr);
    settle_without_report(worker);
  }
  const std::string task_key = worker.is_alive ? "" : worker.task_key;
  forget_worker(worker);
  const auto served_it = [&](const Client& any) {
    return any.absence && any.is_of_tasks && any.rights.task_key == task_key;
  };
  while (Client* const of_tasks = clients.find_if(served_it)) give_up(*of_tasks);
  if (took_work) tell_cluster_state();
  dispatch_all();
}

bool Core::State::has_fresh_report(const Worker& worker) const {
  return worker.exit_report && now - worker.exit_reported <= options.silence + options.heartbeat;
}

void Core::State::note_loss(const Worker& worker, std::string_view why) {
  log(Log::Level::kWarning, "worker " + in_quotes(worker.name) + " is lost (" + std::string(why) + ") with " +
                                counted(worker.assigned.size(), "task"));
  last_end = in_quotes(worker.name) + " was lost: " + std::string(why);
}

void Core::State::forget_worker(Worker& worker) {
  PENSTOCK_CHECK(worker.assigned.empty());
  if (worker.absence && deadlines.contains(worker.absence->deadline)) deadlines.cancel(worker.absence->deadline);
  for (auto stray = worker.strays.begin(); stray != worker.strays.end(); stray = drop_stray(worker, stray)) {
    Task* const task = stray->second.is_blamed ? tasks.find(stray->first) : nullptr;
    if (task != nullptr) task->presumed -= std::min(task->presumed, stray->second.blame);  // the death is certain now
  }
  for (std::size_t slot = 0; slot < worker.has_plan.size(); ++slot) {
    if (worker.has_plan[slot]) plans.at_slot(slot).holders.erase(worker.id);
  }
  if (!worker.is_own_process()) history.keep_timelines(worker.name, std::move(worker.timelines), now);
  workers_by_name.erase(worker.name);
  if (worker.is_own_process()) --own_processes;
  if (!worker.is_alive) forget_calls_of(worker);
  end_lingering(worker);
  if (worker.family != nullptr) leave_family(worker);
  take_abandoned(worker, {.cancels = worker.cancels});  // other workers may share its resources
  worker.stock.reset();
  const auto stock = stocks.find(worker.resource_group);
  if (stock != stocks.end() && stock->second.expired()) stocks.erase(stock);
  workers.erase(worker);
}

// The worker still lives, or was asked to exit or to make room for another process. So its tasks did not cause its end.
void Core::State::settle_without_blame(Worker& worker) {
  PresumedRunning was_running(worker);
  while (Task* task = worker.assigned.front()) {
    const bool has_begun = was_running(*task) || task->assigned()->waits;
    if (task->is_pinned()) {
      fail(*task, FailureKind::kWorkerLost, only_worker_left_text(worker.name), worker.name);
    } else {
      ++statistics.counters.redispatched;
      interrupt(*task, has_begun);
    }
  }
}

void Core::State::settle_with_report(Worker& worker, const WorkerExited& report) {
  last_end = in_quotes(worker.name) + " died: " + cause_of_death(&report);
  log(Log::Level::kWarning, "worker " + last_end);
  note_exit(worker.name, now, &report);
  for (const TaskId id : worker.lost_followers) {
    if (names(report, id)) blame(*tasks.find(id), {true, names_several(report)}, worker.name, &report);
  }
  while (Task* task = worker.assigned.front()) {
    settle(*task, {names(report, task->id()), names_several(report), task->assigned()->is_trial}, worker.name, &report);
  }
}

void Core::State::settle_without_report(Worker& worker) {
  PresumedRunning was_running(worker);
  const bool with_others = worker.runs_several();
  while (Task* task = worker.assigned.front()) {
    settle(*task, {was_running(*task), with_others, task->assigned()->is_trial}, worker.name, nullptr);
  }
}

std::set<TaskId> Core::State::named_in_first_reports() const {
  std::set<TaskId> named;
  for (const auto& [key, lost] : lost_workers) {
    if (lost.first_report) named.insert(lost.first_report->running.begin(), lost.first_report->running.end());
  }
  return named;
}

LostWorker& Core::State::suspect(Worker& worker, const WorkerExited* report) {
  while (lost_workers.size() >= options.max_workers) settle(lost_workers.begin()->second, nullptr);
  LostWorker& lost = lost_workers[{worker.name, ++losses}];
  lost.name = worker.name;
  lost.number = losses;
  lost.at = now;
  lost.requeued = std::move(worker.lost_followers);
  lost.ran_several = worker.runs_several();
  lost.deadline = deadlines.add(now + options.exit_report_timeout, ExitReportOverdue{&lost});
  PresumedRunning was_running(worker);
  // Such a task must not kill one worker after the other while its stack is being looked up.
  const std::set<TaskId> has_crashed = named_in_first_reports();
  while (Task* task = worker.assigned.front()) {
    if (report != nullptr ? !names(*report, task->id()) : !was_running(*task) && !has_crashed.contains(task->id())) {
      lost.requeued.push_back(task->id());
      settle(*task, {}, worker.name, nullptr);
      continue;
    }
    const bool is_trial = task->assigned()->is_trial;
    detach(*task);
    task->state = Suspected{&lost, is_trial};
    ++task->lane->client->waiting;
    ++task->plan->waiting;
    lost.suspects.push_back(*task);
  }
  return lost;
}

void Core::State::wait_for_stack(LostWorker& lost, WorkerExited report) {
  deadlines.cancel(lost.deadline);
  lost.deadline = deadlines.add(now + kStackTimeout, ExitReportOverdue{&lost});
  lost.first_report = std::move(report);
}

void Core::State::settle(LostWorker& lost, const WorkerExited* report) {
  if (report != nullptr) {
    last_end = in_quotes(lost.name) + " died: " + cause_of_death(report);
    log(Log::Level::kWarning, "worker " + last_end);
  }
  note_exit(lost.name, lost.at, report);
  const bool with_others = report != nullptr ? names_several(*report) : lost.ran_several;
  while (Task* task = lost.suspects.front()) {
    const bool was_running = report == nullptr || names(*report, task->id());
    settle(*task, {was_running, with_others, std::get<Suspected>(task->state).is_trial}, lost.name, report);
  }
  // Outcomes may be lost with the connection. Then the task that ran last is not among the oldest.
  for (TaskId id : lost.requeued) {
    Task* const task = report != nullptr && names(*report, id) ? tasks.find(id) : nullptr;
    if (task == nullptr) continue;
    Placement placement = blame(*task, {true, with_others}, lost.name, report);
    deaths[id].back().at = lost.at;
    if (!task->waits()) continue;  // it runs on another worker already, and that run decides
    if (task->blamed >= options.max_lost_workers) {
      fail_lost(*task, true, lost.name, report);
    } else {
      requeue(*task, std::move(placement));
    }
  }
  if (deadlines.contains(lost.deadline)) deadlines.cancel(lost.deadline);
  lost_workers.erase({lost.name, lost.number});
}

void Core::State::settle(Task& task, Involvement how, const std::string& worker, const WorkerExited* report) {
  Placement placement = how.was_running ? blame(task, how, worker, report) : task.lane->placement;
  if (task.is_pinned() || (how.was_running && task.blamed >= options.max_lost_workers)) {
    fail_lost(task, how.was_running, worker, report);
  } else {
    ++statistics.counters.redispatched;
    requeue(task, std::move(placement));
  }
}

// Counts the death for a task that was running, and returns where it may run next.
//
// A death that several tasks may have caused is never the last one of a task. Each of them then runs alone, so that
// the next death has one cause. Without a report, the network or the machine is the likelier cause. So then only the last
// attempt runs alone, and other workers are not emptied for nothing.
Placement Core::State::blame(Task& task, Involvement how, const std::string& worker, const WorkerExited* report) {
  Placement placement = task.lane->placement;
  std::vector<ErrorSample::Death>& earlier = deaths[task.id()];
  const bool is_repeated = std::ranges::count(earlier, worker, &ErrorSample::Death::worker) > 0;
  earlier.push_back(death_of(now, worker, report));
  const bool has_no_excuse_left = placement.alone && earlier.size() > options.max_lost_workers + kMostSharedDeaths;
  if (how.with_others && !has_no_excuse_left && !task.is_pinned()) {
    task.blamed = std::max(task.blamed, std::min(task.blamed + 1, options.max_lost_workers - 1));
    placement.alone = placement.alone || report != nullptr || task.blamed + 1 >= options.max_lost_workers;
    return placement;
  }
  // A trial on a worker that the task avoids does count. Otherwise the task could kill it again and again.
  const std::string witness = proto_processes::parts_of(worker).worker;
  const bool is_excused = how.is_trial && !placement.has_failed_on(witness);
  // A certain death takes the place of a presumed one, so that only certain ones fail the task.
  const bool replaces = !how.is_presumed && task.presumed > 0 && task.blamed + 1 >= options.max_lost_workers;
  if (!is_excused) replaces ? --task.presumed : ++task.blamed;
  if (is_own_fault(report) || is_excused)
    note_failure_on(witness, task, is_excused, "it died: " + cause_of_death(report));
  if (is_excused) placement.tried.push_back(witness);
  if (!is_excused && (is_own_fault(report) || is_repeated)) placement.avoided.push_back(witness);
  return placement;
}

void Core::State::fail_lost(Task& task, bool was_running, std::string_view worker, const WorkerExited* report) {
  const std::uint32_t before = task.blamed - (was_running ? 1 : 0);
  const auto tenant = tenants.find(task.plan->kit.tenant);
  const bool could_share_memory =
      tenant != tenants.end() ? tenant->second.threads_per_process != 0 : options.advice.has_single_threads;
  const std::string name = proto_processes::public_name(std::string(worker));
  Failure failure{.kind = FailureKind::kWorkerLost,
                  .text = worker_lost_text(name, task, was_running, before, report, could_share_memory),
                  .task = *task.plan->label,
                  .worker = std::string(worker),
                  .attempt = task.attempt};
  // The task is at fault only if it can have caused all deaths.
  if (const auto found = deaths.find(task.id()); found != deaths.end()) {
    const auto last =
        std::find_if(found->second.rbegin(), found->second.rend(), std::mem_fn(&ErrorSample::Death::in_setup));
    if (last != found->second.rend()) {
      failure.outage = failure.in_setup = true;
      failure.type = proto_limits::kOutage;  // for clients that do not know these fields
      if (last != found->second.rbegin()) failure.text += "\nAn earlier worker died of " + last->reason;
    }
  }
  send_outcome(task, std::move(failure), Duration{0});
  forget(task);
}

void Core::State::note_exit(const std::string& process, TimePoint at, const WorkerExited* report) {
  WorkerExitSnapshot exit{proto_processes::parts_of(process).worker, at, cause_of_death(report)};
  if (report != nullptr) {
    std::map<std::pair<std::string, std::string>, std::uint64_t> running;
    for (const TaskId id : report->running) {
      if (const Task* const task = tasks.find(id)) ++running[{*task->plan->label, task->lane->client->name}];
    }
    for (const auto& [task, number] : running) exit.running.push_back({task.first, task.second, number});
    exit.output =
        (report->running.size() == 1 ? lines_of(*report, report->running.front()) : report->last_lines) + report->stack;
  }
  const auto successor = workers_by_name.find(process);
  if (successor != workers_by_name.end()) exit.back = std::max(successor->second->joined - at, Duration{0});
  history.exited(std::move(exit));
}

LostWorker* Core::State::find_lost(const std::string& name) {
  const auto found = lost_workers.lower_bound({name, 0});
  return found != lost_workers.end() && found->first.first == name ? &found->second : nullptr;
}

}  // namespace penstock::scheduler
