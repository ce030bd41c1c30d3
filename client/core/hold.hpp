// Decides whether a new task may wait for others for at most proto_limits::kLongestHold, so that they share a message.
// A message costs as much as several short tasks.
#pragma once

#include <chrono>
#include <cstddef>

namespace penstock::client {

// A task with a larger input is sent at once.
inline constexpr std::size_t kMostHeldBytes = std::size_t{64} << 10;

// In a burst, this many tasks share a message.
inline constexpr std::size_t kBurstTasks = 1024;

// The round trip of a message to a worker costs about this much CPU time.
inline constexpr std::chrono::nanoseconds kCostOfMessage = std::chrono::microseconds(100);

struct TaskCounts {
  std::size_t unsettled = 0;  // tasks without an outcome, including the new one
  std::size_t unsent = 0;     // those that were not sent yet, perhaps including cancelled ones
  unsigned threads = 0;       // of all workers; 0 if unknown
  bool in_burst = false;      // more tasks follow at once
  std::chrono::nanoseconds unsent_run = kCostOfMessage;  // the expected run time of the unsent tasks
};

// Outside of a burst, a task may wait only if every thread of the cluster has work: at least two tasks for each thread must have been sent.
// At most a quarter as many tasks may wait, so that messages grow with the number of tasks in flight. More may wait
// while all of them together are shorter than the cost of their message.
inline bool may_hold(const TaskCounts& tasks, std::size_t input_bytes) {
  if (tasks.threads == 0 || tasks.unsent > tasks.unsettled) return false;
  if (input_bytes > kMostHeldBytes) return false;
  if (tasks.in_burst && tasks.unsent < kBurstTasks) return true;
  const std::size_t sent = tasks.unsettled - tasks.unsent;
  return sent >= 2 * std::size_t{tasks.threads} && (tasks.unsent < sent / 4 || tasks.unsent_run < kCostOfMessage);
}

}  // namespace penstock::client
