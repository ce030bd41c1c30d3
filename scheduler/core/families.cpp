// The part of the scheduler's Core that shares the threads of a worker between the worker and the own processes of
// clients (family.hpp). Each of them is in another pool. So when a thread becomes free, the family looks at the waiting
// tasks of all its members, and the client whose turn it is gets the thread.
#include <algorithm>
#include <string>
#include <utility>

#include "scheduler/core/state.hpp"

namespace penstock::scheduler {
namespace {

// All processes of one tenant together have as many threads as their parent.
std::size_t threads_of_tenant(const Family& family, const std::string& tenant) {
  std::size_t threads = 0;
  for (const Worker* const member : family.members) threads += member->tenant == tenant ? member->threads : 0;
  return threads;
}

}  // namespace

Family& Core::State::family_named(const std::string& parent) {
  const auto [found, is_new] = families.try_emplace(parent, Family{parent});
  const auto worker = workers_by_name.find(parent);
  if (is_new && worker != workers_by_name.end() && !worker->second->is_own_process()) {
    join_family(*worker->second, parent);
  }
  return found->second;
}

void Core::State::join_family(Worker& worker, const std::string& parent) {
  Family& family = family_named(parent);
  worker.family = &family;
  if (worker.is_own_process()) {
    worker.load = ProcessLoad(now);
    family.members.push_back(&worker);
    if (family.parent() == nullptr) family.threads = std::max(family.threads, threads_of_tenant(family, worker.tenant));
  } else {
    family.members.insert(family.members.begin(), &worker);  // parent() finds it there at once
    family.threads = worker.threads;
  }
  refresh_family(family);
}

void Core::State::leave_family(Worker& worker) {
  Family& family = *std::exchange(worker.family, nullptr);
  std::erase(family.members, &worker);
  refresh_family(family);
  const Worker* const parent = family.parent();
  // The parent has waited for its own processes: see retire().
  if (parent != nullptr && parent->retired && !family.has_own_processes()) emit(SendRetire{parent->id});
  dissolve_if_needless(family);
}

// A worker without a family costs the dispatch nothing.
void Core::State::dissolve_if_needless(Family& family) {
  Worker* const parent = family.parent();
  if (family.has_own_processes() || (parent != nullptr && !family.slots.empty())) return;
  const std::string name = family.name;
  std::erase(changed_families, &family);
  families.erase(name);
  if (parent == nullptr) return;
  parent->family = nullptr;
  refresh_credit(*parent);
  needs_dispatch = true;
}

// The credit of each member depends on whether the family has a free thread. While that stays the same, a change of one
// member concerns no other.
void Core::State::refresh_family(Family& family, Worker* only_changed) {
  if (!std::exchange(family.has_changed, true)) changed_families.push_back(&family);
  if (only_changed != nullptr) {
    const bool had_free_thread = family.has_free_thread();
    family.busy_threads -= std::exchange(only_changed->counted_threads, only_changed->busy_threads());
    family.busy_threads += only_changed->counted_threads;
    if (family.has_free_thread() == had_free_thread) return;
  } else {
    for (Worker* const member : family.members) member->counted_threads = member->busy_threads();
    family.busy_threads = family.count_busy_threads();
  }
  for (Worker* const member : family.members) {
    if (member->pool == nullptr) continue;
    const Credit credit = credit_of(options, *member);
    if (credit != member->credit) set_credit(*member, credit);
  }
}

void Core::State::dispatch_in_families() {
  while (!changed_families.empty()) {
    Family& family = *changed_families.front();
    dispatch_in(family);
    family.has_changed = false;
    changed_families.erase(changed_families.begin());
  }
}

void Core::State::dispatch_in(Family& family) {
  const auto wants_thread = [this](const Worker* member) {
    return member->pool != nullptr && member->alone == 0 && member->active_tasks() < member->threads &&
           next_lane(*member) != nullptr;
  };
  while (true) {
    const bool is_contended = std::ranges::any_of(family.members, wants_thread);
    if (std::exchange(family.is_contended, is_contended) != is_contended) refresh_family(family);
    Lane* first = nullptr;
    Worker* chosen = nullptr;
    for (Worker* const member : family.members) {
      Lane* const lane = member->pool != nullptr && member->credit != Credit::kNone ? next_lane(*member) : nullptr;
      if (lane == nullptr) continue;
      // Several processes of one tenant may have room for the same lane. The one with the least work takes it.
      const bool is_better = first == nullptr || (lane == first ? member->outstanding < chosen->outstanding
                                                                : is_ahead(*lane, *first, *member));
      if (!is_better) continue;
      first = lane;
      chosen = member;
    }
    if (first == nullptr) return;
    // One result can make many tasks ready. They must not all queue in this family while other workers have less to do.
    if (chosen->credit == Credit::kSpare) {
      Worker& other = *first->requirement->choose_worker([&](const Worker& any) { return may_take(*first, any); });
      if (other.credit == Credit::kIdle || other.outstanding * chosen->threads < chosen->outstanding * other.threads)
        chosen = &other;
    }
    Task& task = first->next(now);
    assign(task, nearest(task, *chosen));
  }
}

}  // namespace penstock::scheduler
