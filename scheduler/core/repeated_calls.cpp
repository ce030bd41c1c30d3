// The part of the scheduler's Core that lets a process repeat the calls of run_on_all() that it has missed.
#include <cstddef>
#include <string>
#include <utility>

#include "proto/process_names.hpp"
#include "scheduler/core/state.hpp"

namespace penstock::scheduler {
namespace {

// The client has lower limits, and explains them.
constexpr std::size_t kMostRepeatedCalls = 20'000;
constexpr std::size_t kMostRepeatedBytes = std::size_t{512} << 20;

}  // namespace

// A client sends its calls again in each new session, so the core may know them.
void Core::State::on(CallRepeated& event) {
  Client* const client = hear(event.client);
  if (client == nullptr) return;
  const auto tenant = tenants.find(event.tenant);
  const bool is_own = tenant != tenants.end() && tenant->second.client == event.client;
  RepeatedCalls& calls = is_own ? tenant->second.calls : client->calls;
  if ((!is_own && !event.tenant.empty()) || event.number > calls.all.size() || event.number >= kMostRepeatedCalls ||
      calls.bytes > kMostRepeatedBytes) {
    ++statistics.counters.dropped_other;
    return;
  }
  client->has_repeated_calls = true;
  if (event.number == calls.all.size()) calls.all.emplace_back();
  RepeatedCall& known = calls.all[event.number];
  if (known.call) return;
  for (const std::string& name : event.processes) {
    const proto_processes::Name parts = proto_processes::parts_of(name);
    if (!workers_by_name.contains(parts.worker)) continue;
    known.processes.insert(is_own ? proto_processes::name_of(parts.worker, event.tenant, parts.number) : name);
    calls.bytes += name.size();
  }
  known.call = std::move(event.call);
  if (known.call) calls.bytes += known.call->size();
}

// Call it before a worker gets a task. A worker without a supervisor repeats nothing, because it serves several clients.
void Core::State::send_repeated_calls(const Lane& lane, Worker& worker) {
  Client* client = lane.client;
  if (client->is_of_tasks) client = clients.find(lane.account.client);
  if (client == nullptr || !client->has_repeated_calls || worker.is_embedded || lane.requirement->kit.modules.empty())
    return;
  const auto tenant = tenants.find(worker.tenant);
  if (tenant == tenants.end() && worker.is_own_process()) return;
  auto& calls = (tenant != tenants.end() ? tenant->second.calls : client->calls).all;
  for (; worker.repeated_calls < calls.size(); ++worker.repeated_calls) {
    RepeatedCall& next = calls[worker.repeated_calls];
    const bool gets_task = next.processes.erase(worker.name) > 0;
    if (!gets_task && !next.call) return;
    emit(SendRepeatedCall{worker.id, worker.repeated_calls, gets_task ? "" : *next.call});
  }
}

// Call it when a worker's process has ended.
void Core::State::forget_calls_of(const Worker& worker) {
  const auto forget_in = [&](RepeatedCalls& calls) {
    for (RepeatedCall& each : calls.all) each.processes.erase(worker.name);
  };
  if (!worker.is_own_process()) return clients.for_each([&](Client& client) { forget_in(client.calls); });
  if (const auto tenant = tenants.find(worker.tenant); tenant != tenants.end()) forget_in(tenant->second.calls);
}

}  // namespace penstock::scheduler
