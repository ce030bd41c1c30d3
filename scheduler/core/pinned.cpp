// The part of the scheduler's Core for tasks that only one worker may run. They wait in a lane for that worker, and take
// their turn like all other tasks.
#include <map>
#include <string>
#include <vector>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {

// Moves a waiting task to the lane of its worker, or fails it.
void Core::State::place_pinned(Task& task) {
  const Kit& needed = task.plan->kit;
  if (!needed.tenant.empty() && awaits_own_process(task)) return;
  const auto found = workers_by_name.find(task.affinity->near);
  Worker* const worker = found != workers_by_name.end() ? found->second : nullptr;
  // A plan without modules runs no function of a user. It gives a broadcast value to the process that needs it.
  const bool is_users = !needed.modules.empty();
  const auto serves = [&] { return worker->tenant == needed.tenant || (worker->is_embedded && needed.may_share); };
  if (worker == nullptr || worker->leaving || (is_users ? !serves() : worker->pool == nullptr)) {
    return fail(task, FailureKind::kNoWorker, no_such_worker_text(task.affinity->near));
  }
  if (const Kit& kit = worker->pool != nullptr ? worker->pool->kit : worker->kit; !suffices(kit, needed)) {
    const WhyNobody why = why_other_version(kit, *task.plan).value_or(why_no_code(*task.plan, pools, options.advice));
    return fail(task, why.kind, why.text());
  }
  if (is_users && (worker->pool == nullptr || task.lane->requirement->includes(worker->pool))) {
    if (task.lane->placement.pinned_to != worker->name) requeue(task, {.pinned_to = worker->name});
    return dispatch_from(*task.lane);
  }
  // Other tasks wait for a broadcast value, so it needs no room.
  if (worker->assigned.size() >= worker->threads * options.max_prefetch) {
    return fail(task, FailureKind::kRefused, too_many_pinned_text(worker->name, worker->assigned.size()));
  }
  assign(task, *worker);
}

// Decides again about the tasks whose worker has ended, is leaving, or has changed its libraries.
void Core::State::review_pinned_tasks() {
  std::vector<Task*> stranded;
  for_each_waiting_lane([&](const Lane& lane) {
    if (lane.placement.pinned_to.empty()) return;
    const auto found = workers_by_name.find(lane.placement.pinned_to);
    const Worker* const worker = found != workers_by_name.end() ? found->second : nullptr;
    if (worker != nullptr && !worker->leaving && (worker->absence || lane.requirement->includes(worker->pool))) return;
    for (Task* task = lane.waiting.front(); task != nullptr; task = TaskList::next(*task)) stranded.push_back(task);
  });
  for (Task* const task : stranded) {
    const std::string name = task->lane->placement.pinned_to;
    const auto found = workers_by_name.find(name);
    if (found != workers_by_name.end() && !found->second->leaving) {
      place_pinned(*task);
    } else {
      const bool is_gone = found == workers_by_name.end();
      fail(*task, FailureKind::kWorkerLost, is_gone ? only_worker_ended_text(name) : only_worker_left_text(name), name);
    }
  }
}

// The shares of a pool do not help an account that can use only this worker. So the accounts that wait for it, or for
// one of its own processes, also share its threads among their long tasks.
bool Core::State::is_within_share_of_worker(const Lane& lane, const Worker& worker) {
  std::map<ClientId, std::uint64_t> weights;
  for_each_member(worker, [&](const Worker& member) {
    if (member.pool == nullptr) return;
    for (const Requirement* requirement : member.pool->requirements) {
      for (const Lane* any = requirement->lanes.front(); any != nullptr; any = LaneList::next(*any)) {
        if (any->placement.pinned_to == member.name && !any->client->is_paused())
          weights[any->account.client] = any->account.weight;
      }
    }
  });
  if (weights.size() < 2) return true;
  std::uint64_t all_weight = 0;
  for (const auto& [client, weight] : weights) all_weight += weight;
  std::uint64_t held = 0;
  for_each_member(worker, [&](const Worker& member) {
    for (const Task* task = member.assigned.front(); task != nullptr; task = TaskList::next(*task)) {
      if (task->assigned()->counted_in != nullptr && task->lane->account.client == lane.account.client) ++held;
    }
  });
  const std::uint64_t threads = worker.family != nullptr ? worker.family->threads : worker.threads;
  return held * all_weight < threads * lane.account.weight;
}

}  // namespace penstock::scheduler
