// Values that every worker gets when a task needs them there.
//
// A task that misses the value fails before its function is called. Then the value is stored on a worker, as results
// are, and a task that only the worker in need may run reads it from there. The task that missed it is sent again when
// this is done, or after a pause, to any worker: that worker may be busy with something else for a long time. So a
// worker may forget the value at any time.
#include <algorithm>
#include <chrono>
#include <utility>

#include "client/core/core.hpp"

namespace penstock::client {
namespace {

// How often one task misses a value. More means that the values do not fit into the memory of the workers.
constexpr unsigned kMostMissed = 100;

// Before a task is sent again although the worker has not got the value. Doubles each time, up to the limit.
constexpr std::chrono::milliseconds kFirstPause{200};
constexpr std::chrono::milliseconds kLongestPause{10'000};

// Whether the task may succeed elsewhere, or later. The scheduler refuses tasks for a worker that has too many.
bool is_about_the_worker(const Failure& failure) {
  return failure.kind == FailureKind::kWorkerLost || failure.kind == FailureKind::kNoWorker ||
         (failure.kind == FailureKind::kRefused && failure.worker.empty());
}

}  // namespace

void Core::on(BroadcastMade&& event, Actions&) {
  Broadcast& broadcast = broadcasts_[std::move(event.name)];
  broadcast.value = ValueId{++values_.last};
  broadcast.store = &plans_.at(event.store);
  broadcast.share = &plans_.at(event.share);
  use(*broadcast.store);  // by the value
  use(*broadcast.share);
  const std::size_t size = event.value.bytes.size();
  values_.stored.emplace(broadcast.value,
                         Value{{}, broadcast.store, std::move(event.value), ledger_.next_id(), {}, size});
}

void Core::on(BroadcastDropped&& event, Actions& out) {
  broadcasts_.at(event.name).dropped = true;
  forget_if_done(event.name, out);
}

// Returns false if the failure counts. May change it.
bool Core::missed_broadcast(TaskId id, Task& task, Failure& failure) {
  if (++task.missed > kMostMissed) {
    failure.kind = FailureKind::kRefused;
    failure.text =
        "no worker can store all broadcast values that the task needs: start workers with a larger --max-value-bytes, "
        "or broadcast less";
    return false;
  }
  const auto found = broadcasts_.find(failure.text);
  if (found == broadcasts_.end() || found->second.dropped) {
    failure.kind = FailureKind::kRefused;
    failure.text =
        "the task needs a broadcast value whose last handle was destroyed: keep the Broadcast while tasks use it";
    return false;
  }
  Broadcast& broadcast = found->second;
  if (std::string refusal = refusal_of(values_.stored.at(broadcast.value).recipe); !refusal.empty()) {
    failure.kind = FailureKind::kRefused;
    failure.text = std::move(refusal);
    return false;
  }
  task.lost_workers = std::max(task.lost_workers, failure.lost_workers);
  const auto [waiting, is_new] = broadcast.waiting.try_emplace(failure.worker);
  waiting->second.push_back(id);
  pause(id, task, std::min(kFirstPause * (1 << std::min<unsigned>(task.missed - 1, 10)), kLongestPause));
  if (is_new) give(found->first, broadcast, failure.worker);
  return true;
}

void Core::give(const std::string& name, Broadcast& broadcast, const std::string& worker) {
  Task task{broadcast.share};
  task.input.parts.push_back({0, broadcast.value});
  task.near = std::make_shared<const std::string>(worker);
  task.pinned = true;
  gifts_.emplace(add(std::move(task)), Gift{name, worker});
}

void Core::given(Gift gift, const Failure* failure, Actions& out) {
  Broadcast& broadcast = broadcasts_.at(gift.name);
  const std::vector<TaskId> waiting = std::move(broadcast.waiting.extract(gift.worker).mapped());
  for (const TaskId id : waiting) {
    Task* const task = ledger_.find(id);
    if (task == nullptr || !task->is<Pausing>()) continue;
    if (failure == nullptr || is_about_the_worker(*failure)) {
      send_again(id, *task);
    } else {
      settle(id, *task, std::make_unique<Failure>(*failure), {}, out);
    }
  }
  forget_if_done(gift.name, out);
}

// Workers free the value when its client forgets the plan that gave it to them.
void Core::forget_if_done(const std::string& name, Actions& out) {
  const auto found = broadcasts_.find(name);
  Broadcast& broadcast = found->second;
  if (!broadcast.dropped || !broadcast.waiting.empty()) return;
  drop(broadcast.value, out);
  out.emplace_back(Release{{}, release(*broadcast.share)});
  broadcasts_.erase(found);
}

}  // namespace penstock::client
