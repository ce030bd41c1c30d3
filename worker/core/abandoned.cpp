// The part of the worker's Core that follows *abandoned* tasks, which still run although the scheduler no longer waits
// for them. They were cancelled, have ignored their timeout, or belong to an earlier session (epoch). They keep their
// threads and resources, so the worker reports them, and the scheduler does not count on these.
#include <algorithm>

#include "worker/core/core.hpp"

namespace penstock::worker {

// Counts the abandoned tasks, and the run slots that they take. A run slot is one of the places for tasks that run at
// the same time. A task that waits for other tasks takes none.
void Core::count_abandoned() {
  abandoned_run_slots_ = abandoned_tasks_ = 0;
  for (std::optional<Running>& running : threads_) {
    if (!running || !is_abandoned(*running)) continue;
    running->abandoned_at = std::min(running->abandoned_at, now_);
    ++abandoned_tasks_;
    if (!running->waits) ++abandoned_run_slots_;
  }
  may_have_abandoned_ = abandoned_tasks_ > 0;
}

// Lists the abandoned tasks for the scheduler. A task of an earlier session names no client, because that id may belong
// to another client now.
Abandoned Core::abandoned(TimePoint now) const {
  Abandoned all{abandoned_counts(), {}};
  for (std::uint32_t thread = 0; thread < threads_.size(); ++thread) {
    const std::optional<Running>& running = threads_[thread];
    if (!running || !is_abandoned(*running)) continue;
    const ClientId client = connected_ && running->epoch == epoch_ ? running->client : ClientId{};
    all.tasks.push_back({thread, running->run_slot, client, now - running->started, running->resources});
  }
  return all;
}

// Returns whether a needed task has been running since before the task of this thread was abandoned. A restart of the
// worker would have to wait for that task anyway.
bool Core::has_older_neighbour(std::uint32_t thread) const {
  const std::optional<Running>& own = threads_.at(thread);
  return own && std::ranges::any_of(threads_, [&](const std::optional<Running>& other) {
           return other && !is_abandoned(*other) && !other->waits && other->started <= own->abandoned_at;
         });
}

}  // namespace penstock::worker
