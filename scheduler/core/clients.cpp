#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {

void Core::State::on(ClientJoined& event) {
  if (clients.find(event.client) != nullptr) {
    ++statistics.counters.dropped_other;
    return;
  }
  std::string refusal = refusal_of(event);
  if (refusal.empty() && clients.size() >= options.max_clients) {
    refusal = "the scheduler has " + counted(clients.size(), "client") + ", its limit";
  }
  if (!refusal.empty()) {
    ++statistics.counters.refused_peers;
    log(Log::Level::kWarning, "client " + in_quotes(event.name) + " is refused: " + refusal);
    emit(CloseClient{event.client, std::move(refusal)});
    return;
  }
  auto client = std::make_unique<Client>();
  client->id = event.client;
  client->name = std::move(event.name);
  client->weight = event.weight;
  client->joined = client->heard = now;
  Client& joined = clients.add(std::move(client));
  log(Log::Level::kInfo, "client " + in_quotes(joined.name) + " joined");
  if (event.program) take_offer(joined, *std::move(event.program));
  tell_cluster_state(joined);
}

void Core::State::on(ClientLeft& event) {
  if (Client* client = hear(event.client)) lose_client(*client, "left");
}

void Core::State::on(ClientHeard& event) { hear(event.client); }

Client* Core::State::hear(ClientId id) {
  Client* const client = clients.find(id);
  if (client != nullptr) {
    client->heard = now;
  } else {
    ++statistics.counters.dropped_other;
  }
  return client;
}

void Core::State::lose_client(Client& client, std::string_view why) {
  const std::size_t unfinished = client.tasks.size();
  if (unfinished > 0) ++statistics.counters.clients_lost;
  log(unfinished > 0 ? Log::Level::kWarning : Log::Level::kInfo,
      "client " + in_quotes(client.name) + " " + std::string(why) + " with " + counted(unfinished, "unfinished task"));
  client.knows_of_wait = false;  // the client has left, so it need not hear that no task waits
  while (Task* task = client.tasks.front()) call_back(*task);
  for (auto& [number, defined] : client.plans) {
    if (defined.plan == nullptr) continue;
    release(*defined.lane);
    release(*defined.plan);
  }
  PENSTOCK_CHECK(client.lanes.empty());
  forget_names(client);
  if (client.keeps_values) {
    workers.for_each([&](const Worker& worker) { emit(SendGoneClient{worker.id, client.id}); });
  }
  withdraw_offer(client);
  streams.forget(client.id);
  clients.erase(client);
  dispatch_all();
}

void Core::State::on(StreamsReported& event) {
  const Client* const client = hear(event.client);
  if (client == nullptr) return;
  std::unordered_map<std::uint64_t, NodeTasks> tasks_of;
  for (const auto& [number, defined] : client->plans) {
    if (defined.plan == nullptr) continue;
    for (const std::uint64_t node : defined.plan->owner.nodes) {
      tasks_of[node].waiting += defined.plan->waiting;
      tasks_of[node].assigned += defined.plan->assigned;
      tasks_of[node].usual = std::max(tasks_of[node].usual, defined.plan->mean_run);
    }
  }
  if (client->assigned > 0 && !tasks_of.empty()) {
    workers.for_each([&](const Worker& worker) {
      for (const WorkerReported::Task& running : worker.running) {
        if (running.run <= kStuckAfter) break;
        const Task* const task = tasks.find(running.task);
        if (task == nullptr || task->lane->client != client) continue;
        for (const std::uint64_t node : task->plan->owner.nodes) {
          if (is_stuck(running.run, tasks_of[node].usual)) tasks_of[node].stuck = running.run;
        }
      }
    });
  }
  streams.report(
      client->id, client->name, std::move(event.streams), now, threads,
      [&](std::uint64_t node) { return tasks_of.contains(node) ? tasks_of.at(node) : NodeTasks{}; },
      [&](const StreamSnapshot& stream, bool held_up) {
        log(held_up ? Log::Level::kWarning : Log::Level::kInfo,
            "stream " + in_quotes(stream.name) + " of client " + in_quotes(client->name) + ": " + stream.verdict.text);
      });
}

void Core::State::tell_cluster_state(const Client& client) {
  emit(SendClusterState{client.id, static_cast<std::uint32_t>(pools.workers()), static_cast<std::uint32_t>(threads)});
}

void Core::State::tell_cluster_state() {
  clients.for_each([&](const Client& client) { tell_cluster_state(client); });
}

}  // namespace penstock::scheduler
