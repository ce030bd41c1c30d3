// The GPUs and the memory of a simulated worker.
#include <algorithm>
#include <string>

#include "tests/support/simulation/worker_process.hpp"

namespace penstock::simulation {

void WorkerProcess::offer_gpus(scheduler::WorkerJoined& joined) const {
  for (unsigned gpu = 0; gpu < spec_.gpus; ++gpu) {
    joined.resources["gpu"] += proto_resources::kWhole;
    joined.units["gpu"][std::to_string(gpu)] = proto_resources::kWhole;
  }
}

// Counts every task that has not returned, whether the scheduler still knows it or not.
void WorkerProcess::check_gpus() const {
  scheduler::Resources used;
  for (const auto& job : jobs_) {
    if (job && job->resources) scheduler::add(used, job->resources->units.at("gpu"));
  }
  environment_.interventions.used_gpus += used.empty() ? 0 : 1;
  const auto is_overused = [](const auto& unit) { return unit.second > proto_resources::kWhole; };
  if (std::ranges::any_of(used, is_overused)) environment_.report.fail("a GPU is used twice");
}

void WorkerProcess::check_memory() {
  const auto is_heavy = [](const auto& job) { return job && job->running_since && job->function.is_heavy; };
  if (std::ranges::count_if(jobs_, is_heavy) < 2) return;
  ++environment_.interventions.shared_deaths;
  for (const auto& job : jobs_) {
    if (job && !job->function.batched) ++environment_.shared_deaths[own_part(job->input)];
  }
  die(true);
  end(End::kOutOfMemory);
}

}  // namespace penstock::simulation
