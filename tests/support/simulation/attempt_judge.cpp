#include "tests/support/simulation/attempt_judge.hpp"

#include <algorithm>
#include <variant>

#include "proto/process_names.hpp"
#include "scheduler/core/pools.hpp"

namespace penstock::simulation {
namespace {

// A failure in an own process counts for its worker.
std::string family_of(const std::string& process) { return proto_processes::parts_of(process).worker; }

}  // namespace

AttemptJudge::Worker* AttemptJudge::find(scheduler::WorkerId id) {
  const auto found = std::ranges::find(workers_, id, [](const auto& each) { return each.second.id; });
  return found != workers_.end() ? &found->second : nullptr;
}

void AttemptJudge::before(const scheduler::Event& event, TimePoint now) {
  const auto change = [this](scheduler::WorkerId id, const auto& how) {
    if (Worker* const worker = find(id)) how(*worker);
  };
  const auto goes_away = [now](Worker& worker) { worker.away_since = std::min(worker.away_since, now); };
  failed_.clear();
  if (const auto* const joined = std::get_if<scheduler::WorkerJoined>(&event)) {
    newcomer_ = {joined->worker, scheduler::kit_of(*joined)};
  } else if (const auto* const changed = std::get_if<scheduler::BuildChanged>(&event)) {
    change(changed->worker, [&](Worker& worker) { worker.kit.libraries = changed->build.libraries; });
  } else if (const auto* const heard = std::get_if<scheduler::WorkerHeard>(&event)) {
    change(heard->worker, [](Worker& worker) { worker.away_since = TimePoint::max(); });
  } else if (const auto* const cut = std::get_if<scheduler::WorkerInterrupted>(&event)) {
    change(cut->worker, goes_away);
  } else if (const auto* const left = std::get_if<scheduler::WorkerLeft>(&event)) {
    change(left->worker, goes_away);
  } else if (const auto* const leaving = std::get_if<scheduler::WorkerLeaving>(&event)) {
    change(leaving->worker, [](Worker& worker) { worker.is_leaving = true; });
  } else if (const auto* const plan = std::get_if<scheduler::PlanDefined>(&event)) {
    plans_[{plan->client, plan->plan}] = plan->kit();
  } else if (const auto* const task = std::get_if<scheduler::TaskSubmitted>(&event); task != nullptr && !task->pinned) {
    std::set<std::string> failed_on;
    for (const std::string& name : task->failed_on) failed_on.insert(family_of(name));
    tasks_[{task->client, std::string(task->input)}] = {task->plan, failed_on, failed_on};
  } else if (const auto* const finished = std::get_if<scheduler::TaskFinished>(&event)) {
    note(*finished);
  }
}

void AttemptJudge::note(const scheduler::TaskFinished& event) {
  const auto found = runs_.find({event.task, event.worker});
  const auto* failure = std::get_if<scheduler::Failure>(&event.result);
  if (!event.batch_failures.empty()) failure = &event.batch_failures.front();
  if (found == runs_.end() || failure == nullptr || failure->kind != scheduler::FailureKind::kRaised) return;
  Run run = found->second;
  if (event.batch_failures.empty() || event.all_failed) tasks_.at(run.task).witnesses.insert(run.worker);
  if (const Worker* const worker = find(event.worker); worker != nullptr && worker->is_leaving) {
    run.objection = "it was told to stop";
  } else if (!failure->text.starts_with("broken")) {
    return;
  }
  failed_.push_back(std::move(run));
}

void AttemptJudge::after(const std::vector<scheduler::Action>& actions, TimePoint now) {
  for (const scheduler::Action& action : actions) {
    if (const auto* const log = std::get_if<scheduler::Log>(&action);
        log != nullptr && log->text.starts_with("worker '")) {
      const std::string name = log->text.substr(8, log->text.find('\'', 8) - 8);
      if (log->text.find("' is broken") != std::string::npos) named_broken_.insert(name);
      if (log->text.find("' joined with") != std::string::npos) workers_.insert_or_assign(name, newcomer_);
      if (log->text.find("' is leaving") != std::string::npos) workers_.at(name).is_leaving = true;
    } else if (const auto* const closed = std::get_if<scheduler::CloseWorker>(&action)) {
      if (Worker* const worker = find(closed->worker)) worker->away_since = std::min(worker->away_since, now);
    } else if (const auto* const task = std::get_if<scheduler::SendTask>(&action)) {
      note(*task, now);
    } else if (std::holds_alternative<scheduler::SendOutcome>(action) && !failed_.empty()) {
      const Run& run = failed_.front();
      if (!run.objection.empty()) findings_.fail("an attempt was wasted on " + run.worker + ": " + run.objection);
      if (!tasks_.at(run.task).failed_on.empty()) findings_.excuse(run.task.second);
    }
  }
}

void AttemptJudge::note(const scheduler::SendTask& action, TimePoint now) {
  const TaskKey key{action.client, std::string(action.input)};
  const auto worker = std::ranges::find(workers_, action.worker, [](const auto& each) { return each.second.id; });
  runs_.erase({action.task, action.worker});
  if (action.pinned || !tasks_.contains(key) || worker == workers_.end()) return;
  const std::string name = family_of(worker->first);
  runs_[{action.task, action.worker}] = {key, name, objection_to(name, key, now)};
}

// While a better worker is only busy, a first attempt may count, and so may a task that has failed on several workers.
std::string AttemptJudge::objection_to(const std::string& worker, const TaskKey& key, TimePoint now) const {
  const Task& task = tasks_.at(key);
  const bool is_named = named_broken_.contains(worker);
  if (!is_named && !task.failed_on.contains(worker)) return "";
  const scheduler::Kit& needed = plans_.at({key.first, task.plan});
  for (const auto& [process, other] : workers_) {
    const std::string name = family_of(process);
    if (name == worker || other.is_leaving || named_broken_.contains(name) || task.witnesses.contains(name) ||
        !scheduler::meets(other.kit, needed))
      continue;
    if (other.away_since == TimePoint::max()) {
      if (is_named || task.witnesses.size() == 1) return name + " was connected";
    } else if (now - other.away_since < terms_.session_timeout) {
      return name + " could still return";
    }
  }
  return "";
}

}  // namespace penstock::simulation
