// Workers that have a client's program, but other versions of its libraries.
#include <algorithm>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {
namespace {

constexpr std::chrono::minutes kBetweenLibraryWarnings{1};

}  // namespace

void Core::State::on(BuildChanged& event) {
  Worker* const worker = hear(event.worker);
  if (worker == nullptr || worker->pool == nullptr) return;
  worker->build = shortened(event.build.name, kLongestBuild);
  Kit kit = worker->pool->kit;
  const Versions before = std::exchange(kit.libraries, std::move(event.build.libraries));
  if (before == kit.libraries) return;
  const std::vector<ModuleInfo> modules = worker->pool->infos;
  pools.withdraw(*worker);
  pools.admit(*worker, kit, modules);
  refresh_credit(*worker);
  for (Task* task = worker->assigned.front(); task != nullptr; task = TaskList::next(*task)) {
    const Requirement& needed = *task->lane->requirement;
    if (conflict(before, needed.kit.libraries) != nullptr) continue;
    const bool may_stay =
        task->is_pinned() ? meets(kit, needed.kit) : std::ranges::count(needed.pools, worker->pool) > 0;
    if (may_stay) {
      warn_of_libraries(*task, *worker);
    } else {
      std::get<Assigned>(task->state).is_void = true;
    }
  }
  consider_all_waits();
  dispatch_all();
}

void Core::State::warn_of_libraries(const Task& task, const Worker& worker) {
  Client& client = *task.lane->client;
  if (client.warned_of_libraries && now - *client.warned_of_libraries < kBetweenLibraryWarnings) return;
  const std::string differences = other_libraries_text(worker.pool->kit, task.plan->kit);
  if (differences.empty()) return;
  client.warned_of_libraries = now;
  const std::string text = "run on worker " + in_quotes(worker.name) + ", which has " + differences +
                           ". Their results may differ. Start workers with the same libraries, or set "
                           "ClientOptions::exact_build to wait for them";
  log(Log::Level::kWarning, "tasks of client " + in_quotes(client.name) + " " + text);
  emit(SendWarning{client.id, "tasks " + text});
}

}  // namespace penstock::scheduler
