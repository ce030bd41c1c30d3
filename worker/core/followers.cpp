// The part of the worker's Core that fills the gaps in the inputs of tasks. The scheduler decides which results the worker pins
// for that, and for how long. A *follower* is a task whose gaps refer to results that this worker has yet to compute. It
// enters the queue with the last of them. If one of them fails instead, the scheduler cancels the follower.
#include <utility>

#include "proto/gaps.hpp"
#include "proto/limits.hpp"
#include "worker/core/core.hpp"

namespace penstock::worker {

void Core::on(ResultsUploaded&& event, Actions& /*out*/) {
  if (!connected_) return;
  for (auto& [key, value] : event.results) results_.try_emplace(key, PinnedResult{std::move(value), {}});
}

void Core::on(ResultsUnpinned&& event, Actions& /*out*/) {
  for (const std::uint64_t key : event.keys) results_.erase(key);
}

// Takes a new task as a follower, and returns false if it need not wait.
bool Core::follow(Queued& task, Actions& out) {
  if (followers_.size() >= options_.max_queued || followers_.contains(task.task)) {
    give_back(task.task, out);
    return true;
  }
  std::size_t missing = 0;
  for (const proto_gaps::Gap& gap : task.gaps) {
    const auto found = results_.find(gap.key);
    if (found == results_.end() || found->second.value) continue;
    found->second.followers.push_back(task.task);
    ++missing;
  }
  if (missing == 0) return false;
  ++plans_.at(task.plan).queued;
  const TaskId id = task.task;
  followers_.emplace(id, Follower{std::move(task), missing});
  return true;
}

// Completes the input of the task. If that is impossible, it refuses the task and returns false.
bool Core::fill_gaps(Queued& task, Actions& out) {
  const bool is_valid = proto_gaps::are_valid(task.gaps, task.input.size());
  proto_gaps::Splicer input(task.input);
  for (const proto_gaps::Gap& gap : task.gaps) {
    const auto found = results_.find(gap.key);
    if (!is_valid || found == results_.end() || !found->second.value) {
      refuse(task, "the scheduler did not send the whole input of this task to this worker", out);
      return false;
    }
    input.insert(gap.at, *found->second.value);
  }
  task.input = input.finish();
  return true;
}

// Keeps a copy of a small result, and returns the followers that have waited for it.
std::vector<TaskId> Core::pin(std::uint64_t key, const Result& result) {
  const auto found = results_.find(key);
  const auto* const value = std::get_if<std::string>(&result);
  if (found == results_.end() || value == nullptr || value->size() > proto_limits::kMaxInlineBytes) return {};
  found->second.value = proto_gaps::cord_of(*value);
  return std::exchange(found->second.followers, {});
}

// Queues the followers whose last input has just been computed in the time `run`. If the tasks have become long, the scheduler
// gets the followers back, because other clients must have their turn.
void Core::release_followers(const std::vector<TaskId>& followers, Duration run, Actions& out) {
  for (const TaskId id : followers) {
    const auto found = followers_.find(id);
    if (found == followers_.end() || --found->second.missing > 0) continue;
    Queued task = std::move(followers_.extract(found).mapped().task);
    if (leaving_ || queue_.size() >= options_.max_queued || (run >= kLongTask && !task.pinned)) {
      give_back(id, out);
    } else if (fill_gaps(task, out)) {
      queue_.push_back(std::move(task));
      continue;
    }
    unqueue(task.plan, out);
  }
  while (!free_run_slots_.empty() && !queue_.empty()) use_run_slot(out);
  if (!queue_.empty()) watch_queue(queue_.back());
}

}  // namespace penstock::worker
