// Checks the rules of scheduler/README.md while a SharedCluster runs. AttemptJudge checks the first one.
#include <algorithm>
#include <cmath>
#include <utility>

#include "tests/support/simulation/shared_cluster.hpp"

namespace penstock::simulation {
namespace {

constexpr std::chrono::seconds kLongRun{1};
// A thread may stay free this long while a task waits.
constexpr std::chrono::milliseconds kMomentOfIdleness{3500};

}  // namespace

void SharedCluster::fail(const std::string& problem) {
  if (problem_.empty())
    problem_ = problem + " (after " + std::to_string((now_ - began_) / std::chrono::milliseconds(1)) + " ms)";
}

// Call it before the process gets the task.
void SharedCluster::check_start(const Process& process, const scheduler::SendTask& run) {
  const Program& program = program_of(run.client);
  const Machine& machine = machines_[process.machine];
  if (process.tenant != task_of(run)->tenant || process.set_ups != process.tenant) fail("a task has a wrong process");
  if (!process.tenant.empty() && program.threads_per_process > 0 && process.threads > program.threads_per_process)
    fail("an own process has too many threads");
  if (program.is_pinned && process.machine != 0) fail("a pinned task runs elsewhere");
  // The scheduler forgets the run times of a plan that has been replaced.
  const bool is_measured = program.last_result != TimePoint() && program.plan == 1;
  if (is_measured && !program.is_pinned && machine.leaves_at - now_ < program.run / 2)
    fail("a worker gets a task that it cannot finish");
  if (program.run < kLongRun || machine.is_broken || now_ - last_fault_ < std::chrono::seconds(3)) return;
  // A program that has just had results and has waited all the time keeps its share, even while it is behind.
  double weights = program.weight;
  for (const Program& other : programs_) {
    if (&other != &program && !other.is_pinned && other.run < kLongRun && other.bad_percent == 0 &&
        now_ - other.last_result < kLongRun && other.waits_since <= now_ - std::chrono::seconds(3))
      weights += other.weight;
  }
  double threads = 0;
  for (const Machine& any : machines_) threads += any.threads;
  double held = 1;
  for (const auto& [name, any] : processes_) {
    if (machines_[any.machine].is_broken || machines_[any.machine].is_cut || machines_[any.machine].is_stopping)
      continue;
    held += static_cast<double>(std::ranges::count_if(any.running, [&](const auto& each) {
      return each.second.task.client == run.client && now_ - each.second.since < program.run;
    }));
  }
  if (weights > program.weight && held > std::ceil(threads * program.weight / weights))
    fail("long tasks get more than their share of the threads");
}

// A tenant gets a further process only while it has more tasks than its processes on that machine have threads.
void SharedCluster::check_orders(const scheduler::SendProcessOrders& orders, std::size_t machine) {
  const std::set<std::string> before = std::exchange(ordered_[machine], {});
  std::map<std::string, std::size_t> threads;  // by tenant, of the earlier processes in the list
  for (const scheduler::SendProcessOrders::Process& ordered : orders.processes) {
    ordered_[machine].insert(ordered.name);
    std::size_t tasks = 0;
    for (const Program& program : programs_) {
      for (const auto& [number, task] : program.tasks) tasks += task.tenant == ordered.tenant ? 1 : 0;
    }
    // After a cut, a process may still run tasks that have ended elsewhere.
    if (ordered.is_optional && !before.contains(ordered.name) && tasks <= threads[ordered.tenant] && !has_had_cuts_)
      fail("a further process starts although no task waits for it");
    threads[ordered.tenant] += ordered.threads;
  }
}

// A task that has failed on this machine, or on several others, may wait for a better worker.
bool SharedCluster::has_task_for(const Program& program, std::size_t machine) const {
  const bool has_time = program.is_pinned || machines_[machine].leaves_at - now_ > program.run + kLongRun;
  if (program.is_behind || !has_time || (program.is_pinned && machine != 0)) return false;
  // A pinned task also names one of the own processes.
  const auto runs = std::ranges::count_if(program.tasks, [](const auto& each) { return each.second.runs > 0; });
  if (program.is_pinned && program.has_own_processes && program.threads_per_process > 0 &&
      runs >= program.threads_per_process)
    return false;
  const auto is_here = [machine](const std::string& worker) {
    return worker.starts_with("m" + std::to_string(machine));
  };
  return std::ranges::any_of(program.tasks, [&](const auto& each) {
    const Task& task = each.second;
    return task.runs == 0 && task.witnesses.size() < 2 && std::ranges::none_of(task.witnesses, is_here);
  });
}

// Long tasks may leave one thread free for each other program that has just had results.
void SharedCluster::check_idleness() {
  for (Program& program : programs_) {
    const bool waits = std::ranges::any_of(program.tasks, [](const auto& each) { return each.second.runs == 0; });
    program.waits_since = waits ? std::min(program.waits_since, now_) : TimePoint::max();
  }
  for (std::size_t index = 0; index < machines_.size(); ++index) {
    Machine& machine = machines_[index];
    std::size_t busy = 0;
    for (const auto& [name, process] : processes_) busy += process.machine == index ? process.running.size() : 0;
    if (busy > machine.threads && !has_had_cuts_) fail("a machine runs more tasks than it has threads");
    const auto is_neglected = [&](const Program& program) {
      const auto claims = std::ranges::count_if(programs_, [&](const Program& other) {
        return program.run >= kLongRun && &other != &program && now_ - other.last_result < 2 * kLongRun;
      });
      return busy + static_cast<std::size_t>(claims) < machine.threads && has_task_for(program, index);
    };
    const bool is_sound = machine.room == 0 && !machine.is_broken && !machine.is_cut && !machine.is_stopping;
    const bool idles = is_sound && std::ranges::any_of(programs_, is_neglected);
    machine.idle_since = idles ? std::min(machine.idle_since, now_) : TimePoint::max();
    if (idles && now_ - machine.idle_since > kMomentOfIdleness)
      fail("the sound machine " + std::to_string(index) + " idles");
  }
}

void SharedCluster::check_warnings() {
  for (const Program& program : programs_) {
    const auto begins_again = [](const auto& each) { return each.second.interruptions > 3; };
    if (std::ranges::any_of(program.tasks, begins_again) && program.warnings.find("begins again") == std::string::npos)
      fail("a task begins again and again without a warning");
  }
}

}  // namespace penstock::simulation
