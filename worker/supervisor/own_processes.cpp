#include "worker/supervisor/own_processes.hpp"

#include <algorithm>
#include <utility>

#include "own_processes.pb.h"
#include "worker/log.hpp"

namespace penstock::worker {
namespace {

// `siblings` is the number of processes of the tenant, including this one.
SupervisorOptions options_of(const v1::ProcessOrders::Process& process, unsigned siblings, SupervisorOptions options) {
  WorkerSettings& settings = options.settings;
  if (settings.resource_group.empty()) settings.resource_group = settings.name;
  settings.parent = std::exchange(settings.name, process.name());
  settings.tenant = process.tenant();
  settings.threads = process.threads();
  // The parent alone stands for the machine when a launcher or the scheduler counts and retires workers.
  settings.launcher.clear();
  settings.leave_when_idle = {};
  if (settings.max_value_bytes) *settings.max_value_bytes /= siblings;
  options.workers_here *= siblings;
  options.on_end = nullptr;
  return options;
}

}  // namespace

void OwnProcesses::obey(const std::string& orders) {
  v1::ProcessOrders message;
  if (is_stopping_ || !message.ParseFromString(orders)) return;
  std::map<std::string, unsigned> siblings;
  for (const auto& process : message.processes()) ++siblings[process.tenant()];
  ordered_.clear();
  for (const auto& process : message.processes()) {
    if (process.tenant().empty()) continue;
    ordered_.emplace(process.name(), options_of(process, siblings.at(process.tenant()), parent_));
  }
  const detail::MutexLock lock(mutex_);
  for (auto& [name, process] : processes_) {
    // A process that has ended by itself starts again if it is still ordered.
    const bool has_ended = process.supervisor->wait_for(std::chrono::milliseconds(0)).has_value();
    if (!process.is_wanted || (!has_ended && ordered_.erase(name) > 0)) continue;
    log().info("stopping {}, which its client does not need any more", name);
    process.is_wanted = false;
    process.supervisor->request_stop_without_grace();
  }
}

void OwnProcesses::look_after() {
  const detail::MutexLock lock(mutex_);
  std::erase_if(processes_, [](const auto& each) {
    return !each.second.is_wanted && each.second.supervisor->wait_for(std::chrono::milliseconds(0));
  });
  for (auto next = ordered_.begin(); next != ordered_.end();) {
    const auto order = next++;
    if (processes_.contains(order->first)) continue;
    auto supervisor = std::make_unique<Supervisor>(std::move(order->second), program_);
    supervisor->start();
    processes_.emplace(order->first, Process{std::move(supervisor)});
    ordered_.erase(order);
  }
}

void OwnProcesses::request_stop(bool at_once, bool without_grace) {
  is_stopping_ = true;
  ordered_.clear();
  const detail::MutexLock lock(mutex_);
  for (auto& [name, process] : processes_) {
    process.is_wanted = false;
    process.supervisor->request_stop(at_once);
    if (without_grace) process.supervisor->request_stop_without_grace();
  }
}

bool OwnProcesses::end_within(std::chrono::milliseconds time) {
  look_after();
  Supervisor* first = nullptr;
  {
    const detail::MutexLock lock(mutex_);
    if (processes_.empty()) return true;
    first = processes_.begin()->second.supervisor.get();
  }
  first->wait_for(time);
  return false;
}

std::vector<std::string> OwnProcesses::debugged_workers() const {
  std::vector<std::string> names;
  const detail::MutexLock lock(mutex_);
  for (const auto& [name, process] : processes_) {
    for (std::string& debugged : process.supervisor->debugged_workers()) names.push_back(std::move(debugged));
  }
  return names;
}

}  // namespace penstock::worker
