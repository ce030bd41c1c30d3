// The part of the scheduler's Core that matches tasks with workers. A lane is a queue of one client's tasks that have
// the same needs, priority and Placement. The Placement lists the workers on which a task has failed, and says whether
// it must run alone. A worker's stock is its resources, such as GPUs. quarantine.cpp explains quarantines and trials.
//
// These rules decide whether a worker may take the first task of a lane now:
//
// - The task avoids workers on which it has failed, and those in quarantine, if there are others.
// - The worker must have the task's resources free. A task that runs alone needs a worker without any other task.
// - A task that needs much would wait forever while smaller ones take whatever becomes free. So once it has been
//   overtaken for a while, it reserves what it needs on one worker, and later on some more.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "proto/limits.hpp"
#include "scheduler/core/state.hpp"

namespace penstock::scheduler {
namespace {

// A task makes its first reservation this long after it was first overtaken. The time doubles before each further
// reservation.
constexpr Duration kPatienceWhenOvertaken = std::chrono::seconds(1);

// The other workers may stay busy for hours. So after this time, a worker on which a task has failed gets it as a
// trial.
constexpr Duration kWaitForOtherWorker = std::chrono::seconds(10);

// If a client has this many lanes, its tasks avoid only the last worker on which they have failed.
constexpr std::size_t kManyLanes = 1000;

// If more workers than this have just failed, the function is the likelier cause, and looking at all of them would take
// long.
constexpr std::size_t kMostFailing = 256;

// Returns how much speaks against the worker for a task. From worst to best, it is broken, avoided, suspected or sound.
// A broken worker is in a proven quarantine. An avoided one has failed this task. A suspected one is in an unproven
// quarantine. With `wanted.avoids_failing`, a worker is also suspected if it has just failed a task of the same
// account, which is the client that has caused the task.
Standing standing_of(const Worker& worker, const Preferences& wanted) {
  const WorkerHealth& health = *worker.health;
  const bool is_in_quarantine = health.quarantine && health.quarantine->applies_to(wanted.account);
  if (is_in_quarantine && health.quarantine->is_proven) return Standing::kBroken;
  if (wanted.placement.avoids(worker.name)) return Standing::kAvoided;
  const bool has_just_failed = wanted.avoids_failing && health.failed_for == wanted.account;
  return is_in_quarantine || has_just_failed ? Standing::kSuspected : Standing::kSound;
}

// Returns whether the worker runs nothing. A cancelled task may still run until the worker confirms the cancellation.
bool is_without_tasks(const Worker& worker) {
  return worker.active_tasks() == 0 && (!worker.lists_abandoned || worker.confirmed_cancels >= worker.cancels);
}

// A trial needs an idle thread, and a worker runs only one trial at a time.
bool has_room_for_trial(const Worker& worker) {
  // The credit says whether the worker has room. A trial that `waits` for other tasks does not count.
  if (worker.credit != Credit::kIdle) return false;
  for (const Task* task = worker.assigned.front(); task != nullptr; task = TaskList::next(*task)) {
    if (task->assigned()->is_trial && !task->assigned()->waits) return false;
  }
  return true;
}

bool has_what_it_needs(const Lane& lane, const Worker& worker) {
  return lane.requirement->fits(worker) && (!lane.placement.alone || is_without_tasks(worker));
}

// Returns whether a task of `lane` would take something that the first task of `other` needs on this worker.
bool competes(const Lane& lane, const Lane& other, const Stock& stock) {
  const Resources& needed = other.requirement->kit.resources;
  return std::ranges::any_of(lane.requirement->kit.resources, [&](const auto& taken) {
    // Named units, such as GPU 0, always compete. A plain amount competes if too little of it would be left.
    const auto need = needed.find(taken.first);
    return need != needed.end() &&
           (stock.all_units.contains(need->first) || stock.free.at(need->first) - taken.second < need->second);
  });
}

// Returns whether another lane's reservation on this worker keeps the first task of `lane` away.
bool is_held_back(const Lane& lane, const Worker& worker) {
  const Lane* const other = worker.stock->reserved_for;
  if (other == nullptr || other == &lane) return false;
  // A task that another task has submitted ignores the reservation, because its parent may hold the reserved resources
  // and wait for it.
  if (lane.is_nested() && (worker.waiting > 0 || worker.stock.use_count() > 1)) return false;
  return (other->placement.alone && std::ranges::count(other->reserved, &worker) > 0) ||
         competes(lane, *other, *worker.stock);
}

}  // namespace

// ---- workers on which tasks fail ----------------------------------------------------------------

// Returns the best standing of any worker that can run the tasks. It looks only at the few workers that have a bad
// standing.
Standing Core::State::best_standing(const Requirement& requirement, const Preferences& wanted) const {
  // `others` counts the workers that were not looked at. If any is left at the end, it is sound.
  std::size_t others = requirement.workers();
  Standing best = Standing::kBroken;
  const auto consider = [&](const std::string& name) {
    const auto found = workers_by_name.find(name);
    if (found == workers_by_name.end() || !requirement.includes(found->second->pool)) return;
    best = std::min(best, standing_of(*found->second, wanted));
    --others;
  };
  for (const std::string& name : quarantined) consider(name);
  for (const std::string& name : wanted.placement.avoided) {
    if (!quarantined.contains(name)) consider(name);
  }
  // `failing` has the workers whose last task has failed. If more workers than these are left, one is sound anyway.
  if (wanted.avoids_failing && others <= failing.size()) {
    for (const std::string& name : failing) {
      if (!quarantined.contains(name) && !wanted.placement.avoids(name)) consider(name);
    }
  }
  return others > 0 ? Standing::kSound : best;
}

// Returns whether a sound worker other than this one can run the lane's tasks. It asks as for a task that avoids it.
bool Core::State::has_other_sound_worker(const Lane& lane, const std::string& worker) const {
  return best_standing(*lane.requirement, {Placement{{worker}}, lane.account.client}) == Standing::kSound;
}

// Returns whether the lane's first task may go to the worker as usual, only as a trial, or not at all. A retry avoids
// all workers that have just failed. Broken workers are the idle ones, so they would otherwise get each other's retries
// before their quarantine begins.
Suitability Core::State::suitability(const Lane& lane, const Worker& worker) const {
  const Preferences wanted{lane.placement, lane.account.client,
                           !lane.placement.avoided.empty() && failing.size() <= kMostFailing};
  const Standing standing = standing_of(worker, wanted);
  if (standing == Standing::kSound || standing == best_standing(*lane.requirement, wanted))
    return Suitability::kSuitable;
  // A better worker exists, so this one can get only a trial. In a quarantine, that decides when a trial is due.
  // Otherwise the lane does, once it has waited too long for the better worker: see review_lanes().
  const std::optional<Quarantine>& quarantine = worker.health->quarantine;
  const bool takes_trial = quarantine && quarantine->applies_to(wanted.account)
                               ? quarantine->wants_trial_of(wanted.account) && !lane.placement.avoids(worker.name) &&
                                     has_room_for_trial(worker)
                               : lane.is_trial_due;
  return takes_trial ? Suitability::kTrial : Suitability::kUnsuitable;
}

// Moves a task that is in no list to the lane with this placement, and releases its old lane. The avoided workers are
// cut to the latest ones and sorted, so that equal placements share a lane.
void Core::State::place(Task& task, Placement placement) {
  Lane& old = *task.lane;
  std::vector<std::string>& avoided = placement.avoided;
  const std::size_t most = old.client->lanes.size() < kManyLanes ? proto_limits::kMostAvoided : 1;
  if (avoided.size() > most) avoided.erase(avoided.begin(), avoided.end() - static_cast<std::ptrdiff_t>(most));
  std::ranges::sort(avoided);
  avoided.erase(std::unique(avoided.begin(), avoided.end()), avoided.end());
  task.lane = &lane_for(*old.client, {old.requirement, old.priority, old.account, std::move(placement)});
  release(old);
}

// ---- room and reservations ----------------------------------------------------------------------

// Returns whether the worker may take the lane's first task now, as usual or as a trial.
bool Core::State::may_take(const Lane& lane, const Worker& worker) const {
  return !lane.client->is_paused() && !lane.placement.awaits_process && has_what_it_needs(lane, worker) &&
         !is_held_back(lane, worker) && suitability(lane, worker) != Suitability::kUnsuitable;
}

// Finds the lanes that are ahead of `chosen`, but lack resources on this worker, and notes that they are overtaken.
// Call this function before a task of `chosen` goes to the worker.
void Core::State::note_overtaking(const Lane& chosen, Worker& worker) {
  for (const Requirement* requirement : worker.pool->requirements) {
    for (Lane* lane = requirement->lanes.front(); lane != nullptr; lane = LaneList::next(*lane)) {
      if (lane == &chosen || lane->client->absence || has_what_it_needs(*lane, worker) ||
          !is_ahead(*lane, chosen, worker))
        continue;
      const bool loses = lane->placement.alone || competes(chosen, *lane, *worker.stock);
      if (loses && suitability(*lane, worker) == Suitability::kSuitable) overtake(*lane, worker);
    }
  }
}

// Reserves the worker for an overtaken lane, if that lane has waited long enough. A lane reserves at most half of the
// workers, because their running tasks may take hours.
void Core::State::overtake(Lane& lane, Worker& worker) {
  if (!lane.reserve_at) lane.reserve_at = now + (lane.placement.alone ? Duration{0} : kPatienceWhenOvertaken);
  const std::size_t most = std::max<std::size_t>(lane.requirement->workers() / 2, 1);
  if (now < *lane.reserve_at || worker.stock->reserved_for != nullptr || lane.reserved.size() >= most) return;
  worker.stock->reserved_for = &lane;
  lane.reserved.push_back(&worker);
  constexpr std::size_t kMostDoublings = 10;
  lane.reserve_at = now + kPatienceWhenOvertaken * (1 << std::min(lane.reserved.size(), kMostDoublings));
}

void Core::State::end_reservations(Lane& lane) {
  while (!lane.reserved.empty()) end_reservation(*lane.reserved.back());
  lane.reserve_at.reset();
}

// Workers may share a stock, so the reservation ends only if it was made on this very worker.
void Core::State::end_reservation(Worker& worker) {
  Lane* const lane = worker.stock->reserved_for;
  if (lane == nullptr || std::erase(lane->reserved, &worker) == 0) return;
  worker.stock->reserved_for = nullptr;
  needs_dispatch = true;
}

// Allows a trial for the lanes that have waited too long for a worker that they do not avoid, and ends useless
// reservations.
void Core::State::review_lanes() {
  pools.for_each_requirement([this](const Requirement& requirement) {
    for (Lane* lane = requirement.lanes.front(); lane != nullptr; lane = LaneList::next(*lane)) {
      if (!lane->placement.avoided.empty() && now - lane->served >= kWaitForOtherWorker) {
        lane->is_trial_due = needs_dispatch = true;
      }
      for (Worker* const worker : std::vector(lane->reserved)) {
        const bool is_useful =
            requirement.includes(worker->pool) && suitability(*lane, *worker) == Suitability::kSuitable;
        if (!is_useful) end_reservation(*worker);
      }
    }
  });
}

}  // namespace penstock::scheduler
