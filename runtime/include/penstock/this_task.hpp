// this_task: functions that tell a running task about itself.
//
// Errors: the functions do not throw. Outside of a task, they return the values named below.
//
// Thread safety: call the functions on the thread that runs the task.
//
// Example:
//
//   double simulate(Model model) {
//     while (!model.done() && !penstock::this_task::stop_token().stop_requested()) model.step();
//     return model.result();
//   }
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

namespace penstock::this_task {

// Requests a stop when this task was cancelled, or has run for longer than TaskOptions::timeout. The task should then
// return; its result is ignored. Outside of a task, no stop is ever requested.
std::stop_token stop_token();

// The name of the worker that runs this task. Empty outside of a task.
const std::string& worker();

// The number of this attempt: 1, or more if the task was retried. 0 outside of a task.
std::uint32_t attempt();

// One named unit of a resource, such as the GPU "3" of a worker with --resources "gpu=[2,3]".
struct Unit {
  std::string name;
  // For the resource "gpu", the number for cudaSetDevice() in this process. Otherwise its position among the units of this
  // worker, from 0.
  unsigned index = 0;

  friend bool operator==(const Unit&, const Unit&) = default;
};

// The units of this resource that belong to this task until it returns. A task with "gpu=0.5" shares its unit. Empty if the
// task has not asked for the resource, if its worker has not named the units, and outside of a task.
std::vector<Unit> units(const std::string& resource);

}  // namespace penstock::this_task
