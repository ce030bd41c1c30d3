// The part of the scheduler's Core for workers that have a client's program, but other versions of its shared
// libraries. Their results may differ. So tasks prefer workers with the client's versions, and the client gets a
// warning if they run on others. With the option exact_build, they never do.
//
// A Kit lists the code, libraries and resources that a worker has, or that a task needs. A pool is the workers with one
// kit, and a lane is a queue of a client's tasks with the same needs. conflict() returns a library that has different
// versions in two lists, or null.
#include <algorithm>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {

// Handles a worker whose libraries have changed while it runs, and moves it to the pool of its new kit. If the change
// conflicts with a task on that worker, the run becomes void, so the task runs again. But if no better worker can take
// the task, and exact_build is not set, the client only gets a warning.
void Core::State::on(BuildChanged& event) {
  // hear() notes that the worker is alive, and returns null if it is unknown.
  Worker* const worker = hear(event.worker);
  if (worker == nullptr) return;
  worker->build = shortened(event.build.name, kLongestBuild);
  worker->own_libraries = std::move(event.build.own);
  Kit kit = worker->pool != nullptr ? worker->pool->kit : Kit();
  const Versions before = std::exchange(kit.libraries, std::move(event.build.libraries));
  if (before == kit.libraries) return;
  // Stray runs, whose tasks were requeued while the worker was away (strays.cpp), may use the wrong library now.
  for (auto& [task, run] : worker->strays) run.is_usable = false;
  if (worker->pool != nullptr) {
    const std::vector<ModuleInfo> modules = worker->pool->infos;
    pools.withdraw(*worker);
    pools.admit(*worker, kit, modules);
    count_threads(*worker);
    refresh_credit(*worker);
  }
  const auto has_conflict = [&](const Task& task) {
    return conflict(kit.libraries, task.plan->kit.libraries) != nullptr;
  };
  while (Task* const follower = worker->followers.find_if(has_conflict))
    recall_followers(*follower, /*may_have_run=*/true);
  // Find the tasks whose libraries fitted this worker before the change, but no longer do.
  for (Task* task = worker->assigned.front(); task != nullptr; task = TaskList::next(*task)) {
    compare_pools(*task->lane);
    const Requirement& needed = *task->lane->requirement;
    if (conflict(before, needed.kit.libraries) != nullptr || conflict(kit.libraries, needed.kit.libraries) == nullptr)
      continue;
    // `needed.pools` can run the task. `has_other_libraries` says that even these have the wrong versions.
    const bool has_better_worker = !task->is_pinned() && !needed.pools.empty() && !needed.has_other_libraries;
    if (has_better_worker || needed.kit.exact_build || kit.exact_build) {
      std::get<Assigned>(task->state).is_void = true;
    } else {
      warn_of_libraries(*task, *worker, kit);
    }
  }
  // Some lanes may have gained or lost their only suitable worker.
  consider_all_waits();
  dispatch_all();
}

// Warns if the workers of a lane differ in a library. If the client has not loaded that library, nothing says which
// version is right.
void Core::State::compare_pools(Lane& lane) {
  // A lane is compared only once after each change of the pools.
  if (std::exchange(lane.compared_pools, pools.changes()) == pools.changes()) return;
  Client& client = *lane.client;
  const Requirement& needed = *lane.requirement;
  if (needed.kit.modules.empty() || needed.has_other_libraries) return;
  // First log the workers that have the code, but that the tasks avoid because of their libraries.
  pools.for_each_pool([&](const Pool& pool) {
    if (!has_all(pool.kit.modules, needed.kit.modules) || conflict(pool.kit.libraries, needed.kit.libraries) == nullptr)
      return;
    log(Log::Level::kInfo, "tasks of client " + in_quotes(client.name) + " avoid " + counted(pool.workers, "worker") +
                               " with " + other_libraries_text(pool.kit, needed.kit));
  });
  // Then compare the pools that do run the tasks with each other.
  Versions seen;
  for (const Pool* pool : needed.pools) {
    if (const Version* const library = conflict(seen, pool->own_libraries);
        library != nullptr && client.mixture_warnings.allows(now)) {
      return emit(SendWarning{client.id, "tasks run on workers that have different versions of " +
                                             in_quotes(library->first) +
                                             ". Their results may differ. Stop the old workers"});
    }
    seen.insert(pool->own_libraries.begin(), pool->own_libraries.end());
  }
}

// Warns the client that its task runs with other libraries than its own. `had` is the kit of the worker.
void Core::State::warn_of_libraries(const Task& task, const Worker& worker, const Kit& had) {
  Client& client = *task.lane->client;
  if (now < client.library_warnings.next()) return;
  const std::string differences = other_libraries_text(had, task.plan->kit);
  if (differences.empty() || !client.library_warnings.allows(now)) return;
  const std::string text = "run on worker " + in_quotes(worker.name) + ", which has " + differences +
                           ". Their results may differ. Start workers with the same libraries, or set "
                           "ClientOptions::exact_build to wait for them";
  log(Log::Level::kWarning, "tasks of client " + in_quotes(client.name) + " " + text);
  emit(SendWarning{client.id, "tasks " + text});
}

}  // namespace penstock::scheduler
