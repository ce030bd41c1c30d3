// The part of the scheduler's Core that decides which workers run own processes for which tenants (family.hpp). As with
// uploaded programs, processes start only when a task needs them, and each order lists all that a worker should run.
#include <algorithm>
#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {
namespace {

// The name of an own process is "PARENT+k3x9q2ab-2", with the beginning of its tenant's key and its number.
constexpr std::size_t kKeyInName = 8;

std::string name_of_process(const std::string& parent, const std::string& key, std::uint32_t number) {
  return parent + "+" + key.substr(0, kKeyInName) + "-" + std::to_string(number);
}

struct ProcessName {
  std::string parent;
  std::uint32_t number = 1;
};

// The name of any other worker stands for its first own process.
ProcessName parts_of_name(const std::string& name) {
  const std::size_t plus = name.rfind('+');
  const std::size_t dash = plus + 1 + kKeyInName;
  if (plus == std::string::npos || dash >= name.size() || name[dash] != '-') return {name};
  ProcessName parts{name.substr(0, plus)};
  const char* const end = name.data() + name.size();
  const auto [stop, error] = std::from_chars(name.data() + dash + 1, end, parts.number);
  return error == std::errc() && stop == end ? parts : ProcessName{name};
}

// Divides the threads of the worker among the processes of a tenant.
std::vector<SendProcessOrders::Process> processes_of(const Worker& parent, const std::string& key,
                                                     const Tenant& tenant) {
  const std::uint32_t most = tenant.threads_per_process == 0 ? parent.threads : tenant.threads_per_process;
  std::vector<SendProcessOrders::Process> processes;
  for (std::uint32_t left = parent.threads, number = 1; left > 0; left -= processes.back().threads, ++number) {
    processes.push_back({name_of_process(parent.name, key, number), key, std::min(left, most)});
  }
  return processes;
}

bool could_be_parent(const Worker& worker, const Kit& needed) {
  return worker.pool != nullptr && !worker.is_own_process() && suffices(worker.pool->kit, needed);
}

const Family::Slot* slot_of(const Worker& parent, const std::string& key) {
  if (parent.family == nullptr) return nullptr;
  const auto found = parent.family->slots.find(key);
  return found != parent.family->slots.end() ? &found->second : nullptr;
}

std::string unable_text(const Worker& worker) {
  return "worker " + in_quotes(worker.name) +
         " cannot start the processes that set_up() and threads_per_process need, " +
         (worker.supervised ? "because its penstock-worker or its program is too old" : "because it has no supervisor");
}

constexpr const char* kAdviceForProcesses = "Start workers with penstock-worker, in the version that the program uses.";

}  // namespace

// ---- clients ------------------------------------------------------------------------------------

// A client that has begun a new session takes its tenants over, so that their processes keep running.
void Core::State::on(TenantDefined& event) {
  if (hear(event.client) == nullptr) return;
  if (!is_tenant_key(event.key) || (tenants.size() >= options.max_plans && !tenants.contains(event.key))) {
    ++statistics.counters.dropped_other;
    return;
  }
  const auto [found, is_new] =
      tenants.try_emplace(event.key, Tenant{event.client, event.threads_per_process, std::move(event.set_ups)});
  found->second.client = event.client;
}

void Core::State::on(TenantForgotten& event) {
  if (hear(event.client) == nullptr) return;
  const auto found = tenants.find(event.key);
  if (found == tenants.end() || found->second.client != event.client) {
    ++statistics.counters.dropped_other;
    return;
  }
  forget_tenant(event.key);
  place_tenants();
  consider_all_waits();
}

void Core::State::forget_tenants(const Client& client) {
  for (auto next = tenants.begin(); next != tenants.end();) {
    const auto tenant = next++;
    if (tenant->second.client == client.id) forget_tenant(std::string(tenant->first));
  }
}

void Core::State::forget_tenant(const std::string& key) {
  tenants.erase(key);
  for (auto next = families.begin(); next != families.end();) {
    Family& family = (next++)->second;
    if (family.slots.erase(key) == 0) continue;
    if (const Worker* const parent = family.parent()) send_process_orders(*parent);
    dissolve_if_needless(family);
  }
}

// ---- slots -------------------------------------------------------------------------------------

void Core::State::want_own_processes(const Lane& lane) {
  const auto found = tenants.find(lane.requirement->kit.tenant);
  if (found == tenants.end()) return;
  Tenant& tenant = found->second;
  const bool was_used = std::exchange(tenant.is_used, true);
  if (!was_used) tenant.since = ++moment;
  if (!was_used || lane.requirement->pools.empty() || lane.placement.awaits_process) place_tenants();
}

std::vector<const Requirement*> Core::State::requirements_of_used_tenants() const {
  std::vector<const Requirement*> needs;
  if (tenants.empty()) return needs;
  pools.for_each_requirement([&](const Requirement& requirement) {
    const auto tenant = tenants.find(requirement.kit.tenant);
    if (tenant != tenants.end() && tenant->second.is_used) needs.push_back(&requirement);
  });
  return needs;
}

// A worker that has just joined always gets orders, because its supervisor may still follow earlier ones.
void Core::State::place_tenants(const Worker* joined) {
  const std::vector<const Requirement*> needs = requirements_of_used_tenants();
  if (!needs.empty()) {
    workers.for_each([&](Worker& worker) {
      if (place_tenants(worker, needs) && &worker != joined) send_process_orders(worker);
    });
  }
  if (joined != nullptr && joined->starts_processes) send_process_orders(*joined);
}

// Gives the worker's free slots to the tenants that need it. Returns whether its orders have changed.
bool Core::State::place_tenants(Worker& worker, const std::vector<const Requirement*>& needs) {
  std::vector<std::string> keys;
  for (const Requirement* const requirement : needs) {
    const std::string& key = requirement->kit.tenant;
    if (!could_be_parent(worker, requirement->kit) || slot_of(worker, key) != nullptr) continue;
    if (worker.starts_processes) {
      keys.push_back(key);
    } else {
      tell_of_unable_worker(tenants.at(key), worker);
    }
  }
  if (keys.empty()) return false;
  Family& family = family_named(worker.name);
  // The client with the fewest slots goes first, so that many calls of set_up() do not hold up another client.
  const auto rank_of = [&](const std::string& key) {
    const Tenant& tenant = tenants.at(key);
    const auto is_of_client = [&](const auto& slot) { return tenants.at(slot.first).client == tenant.client; };
    return std::pair(std::ranges::count_if(family.slots, is_of_client), tenant.since);
  };
  bool has_changed = false;
  while (!keys.empty() && make_room_for_tenant(family)) {
    const std::string key = *std::ranges::min_element(keys, {}, rank_of);
    std::erase(keys, key);
    family.slots.try_emplace(key);
    has_changed = true;
  }
  dissolve_if_needless(family);
  return has_changed;
}

// If the family is full, evicts a tenant whose processes have neither tasks nor stored values. A heartbeat reports these
// values, so the processes must have been idle for longer than that.
bool Core::State::make_room_for_tenant(Family& family) {
  if (family.running_slots() < options.max_tenants) return true;
  const auto is_idle = [&](const auto& slot) {
    const auto is_needed = [&](const Worker* member) {
      return member->tenant == slot.first && !member->is_idle_since(now - 2 * options.heartbeat);
    };
    return slot.second.failure.empty() && !tenants.at(slot.first).is_used &&
           std::ranges::none_of(family.members, is_needed);
  };
  const auto idle = std::ranges::find_if(family.slots, is_idle);
  if (idle == family.slots.end()) return false;
  family.slots.erase(idle);
  return true;
}

void Core::State::tell_of_unable_worker(const Tenant& tenant, const Worker& worker) {
  Client& client = *clients.find(tenant.client);
  if (std::exchange(client.knows_of_unable_worker, true)) return;
  emit(SendWarning{client.id, unable_text(worker) + ". It gets no tasks of this client. " + kAdviceForProcesses});
}

// A task that waits gives its thread away, because the tasks that it waits for might otherwise never run.
void Core::State::tell_of_interleaving(const Worker& process) {
  const auto tenant = tenants.find(process.tenant);
  if (tenant == tenants.end() || tenant->second.threads_per_process != 1) return;
  Client& client = *clients.find(tenant->second.client);
  if (std::exchange(client.knows_of_interleaving, true)) return;
  emit(SendWarning{client.id,
                   "a task waits for other tasks. Meanwhile further tasks run in its process, although "
                   "threads_per_process is 1. They may change its global variables, such as a random generator."});
}

void Core::State::send_process_orders(const Worker& worker) {
  if (!worker.starts_processes) return;
  SendProcessOrders orders{worker.id, {}};
  if (worker.family != nullptr) {
    for (const auto& [key, slot] : worker.family->slots) {
      if (!slot.failure.empty()) continue;
      for (auto& process : processes_of(worker, key, tenants.at(key))) orders.processes.push_back(std::move(process));
    }
  }
  emit(std::move(orders));
}

void Core::State::on(OwnProcessFailed& event) {
  const auto family = families.find(event.parent);
  if (family == families.end() || !family->second.slots.contains(event.tenant)) {
    ++statistics.counters.dropped_other;
    return;
  }
  Family::Slot& slot = family->second.slots.at(event.tenant);
  if (!slot.failure.empty()) return;
  slot = {"worker " + in_quotes(event.parent) +
              " could not start a process for this client: " + shortened(event.reason, kLongestReason),
          now};
  const Client& client = *clients.find(tenants.at(event.tenant).client);
  log(Log::Level::kWarning, "client " + in_quotes(client.name) + ": " + slot.failure);
  emit(SendWarning{client.id, slot.failure});
  if (const Worker* const parent = family->second.parent()) send_process_orders(*parent);
  review_awaited_processes();
  consider_all_waits();
}

// With each heartbeat: forgets old failures, so that these processes are tried again, and notes which tenants are in use.
void Core::State::review_tenants() {
  for (auto next = families.begin(); next != families.end();) {
    Family& family = (next++)->second;
    std::erase_if(family.slots, [this](const auto& slot) {
      return !slot.second.failure.empty() && now - slot.second.failed_at > options.code_timeout;
    });
    dissolve_if_needless(family);
  }
  for (auto& [key, tenant] : tenants) tenant.is_used = false;
  bool any_waits = false;
  pools.for_each_requirement([&](const Requirement& requirement) {
    if (requirement.kit.tenant.empty() || requirement.lanes.empty()) return;
    any_waits = true;
    if (const auto tenant = tenants.find(requirement.kit.tenant); tenant != tenants.end())
      tenant->second.is_used = true;
  });
  if (!any_waits) return;
  place_tenants();
  review_awaited_processes();
  consider_all_waits();
}

// ---- tasks that wait for a process --------------------------------------------------------------

ProcessWait Core::State::process_wait_on(const Worker& worker, const Kit& needed) const {
  if (!could_be_parent(worker, needed)) return ProcessWait::kNone;
  if (!worker.starts_processes || !tenants.contains(needed.tenant)) return ProcessWait::kRefused;
  const Family::Slot* const slot = slot_of(worker, needed.tenant);
  if (slot == nullptr) return ProcessWait::kNoRoom;
  return slot->failure.empty() ? ProcessWait::kStarting : ProcessWait::kRefused;
}

// Returns the most hopeful state of any worker.
ProcessWait Core::State::process_wait_of(const Kit& needed) const {
  ProcessWait best = ProcessWait::kNone;
  if (needed.tenant.empty()) return best;
  workers.for_each([&](const Worker& worker) {
    const ProcessWait here = process_wait_on(worker, needed);
    if (here != ProcessWait::kNone && (best == ProcessWait::kNone || here < best)) best = here;
  });
  return best;
}

// A worker must suffice for the tasks. With `only`, that worker alone counts.
WhyNobody Core::State::why_no_process(const Kit& needed, const Worker* only) const {
  const ProcessWait wait = only != nullptr ? process_wait_on(*only, needed) : process_wait_of(needed);
  const auto has_that_wait = [&](const Worker& any) { return process_wait_on(any, needed) == wait; };
  const Worker* const found = only != nullptr ? only : workers.find_if(has_that_wait);
  PENSTOCK_CHECK(found != nullptr);
  const Worker& worker = *found;
  constexpr FailureKind kKind = FailureKind::kNoWorker;
  constexpr const char* kSeeLog = "See the log of that worker.";
  if (wait == ProcessWait::kStarting) {
    return {kKind, "the own processes of this client on worker " + in_quotes(worker.name) + " were not ready in time",
            kSeeLog};
  }
  if (wait == ProcessWait::kNoRoom) {
    return {kKind,
            "the workers run own processes for " + counted(options.max_tenants, "other client") +
                " or calls of set_up(), their limit, and all of these have tasks or stored results",
            "Destroy the futures that you have read, or start more workers."};
  }
  if (!tenants.contains(needed.tenant)) {
    return {kKind, "the client whose own processes the task needs has left",
            "Submit the task from a client that lives."};
  }
  if (!worker.starts_processes) return {kKind, unable_text(worker), kAdviceForProcesses};
  return {kKind, slot_of(worker, needed.tenant)->failure, kSeeLog};
}

// Pins the task to the own process that its worker's name stands for. Returns false if place_pinned() can decide now.
// Otherwise the task has failed, or waits until review_awaited_processes() asks again.
bool Core::State::awaits_own_process(Task& pinned) {
  const Kit& needed = pinned.plan->kit;
  const Worker* const parent = parent_named(pinned.affinity->near);
  const std::uint32_t number =
      parent != nullptr && parent->name == pinned.affinity->near ? 1 : parts_of_name(pinned.affinity->near).number;
  if (parent == nullptr) return false;
  const std::string name = name_of_process(parent->name, needed.tenant, number);
  const auto process = workers_by_name.find(name);
  const bool is_ready = process != workers_by_name.end() && process->second->pool != nullptr;
  const ProcessWait wait = process_wait_on(*parent, needed);
  if (!is_ready && wait == ProcessWait::kNone && parent->pool != nullptr) {
    const WhyNobody why = why_no_code(*pinned.plan, pools, options.advice);
    fail(pinned, why.kind, why.text());
    return true;
  }
  pinned.affinity = std::make_unique<Affinity>(Affinity{pinned.affinity->kept, name, true});
  if (is_ready || wait == ProcessWait::kNone) return false;
  if (wait == ProcessWait::kRefused ||
      (wait == ProcessWait::kStarting && now - pinned.submitted > options.upload_timeout)) {
    const WhyNobody why = why_no_process(needed, parent);
    fail(pinned, why.kind, why.text());
    return true;
  }
  if (number == 0 || number > processes_of(*parent, needed.tenant, tenants.at(needed.tenant)).size()) return false;
  if (!pinned.lane->placement.awaits_process) requeue(pinned, {.awaits_process = true});
  return true;
}

// Returns whether a worker has been asked for processes of this tenant, and none of them has connected yet.
bool Core::State::is_process_starting(const std::string& tenant) const {
  const auto is_starting = [&](const auto& each) {
    const Family& family = each.second;
    const auto slot = family.slots.find(tenant);
    const Worker* const parent = family.parent();
    return slot != family.slots.end() && slot->second.failure.empty() && parent != nullptr && parent->pool != nullptr &&
           std::ranges::count(family.members, tenant, &Worker::tenant) == 0;
  };
  return !tenant.empty() && std::ranges::any_of(families, is_starting);
}

void Core::State::review_awaited_processes() {
  std::vector<Task*> waiting;
  for_each_waiting_lane([&](const Lane& lane) {
    if (!lane.placement.awaits_process) return;
    for (Task* task = lane.waiting.front(); task != nullptr; task = TaskList::next(*task)) waiting.push_back(task);
  });
  for (Task* const task : waiting) place_pinned(*task);
}

// ---- names --------------------------------------------------------------------------------------

// Also lists the processes that have not started yet. A task that is pinned to one of them makes it start.
void Core::State::list_own_processes(const Worker& parent, const std::string& key, std::vector<WorkerInfo>& to) const {
  for (SendProcessOrders::Process& process : processes_of(parent, key, tenants.at(key))) {
    const auto running = workers_by_name.find(process.name);
    if (running != workers_by_name.end() && running->second->pool != nullptr) {
      to.push_back(info_of(*running->second));
    } else {
      to.push_back({.name = std::move(process.name),
                    .threads = process.threads,
                    .memory_limit = parent.memory_limit,
                    .resources = parent.resources});
    }
  }
}

Worker* Core::State::parent_named(const std::string& name) const {
  for (const std::string& each : {name, parts_of_name(name).parent}) {
    const auto found = workers_by_name.find(each);
    if (found != workers_by_name.end() && !found->second->is_own_process()) return found->second;
  }
  return nullptr;
}

}  // namespace penstock::scheduler
