// With TLS, a client's certificate has a role, which limits what it may do. This part of the scheduler's Core checks
// the rules that depend on the state of the cluster or on a single request. The server checks the others when a call
// begins. Each function returns the reason for a refusal, or an empty string if the request is allowed.
#include <chrono>
#include <string>
#include <string_view>

#include "scheduler/core/state.hpp"
#include "scheduler/core/wording.hpp"

namespace penstock::scheduler {

// A client with a worker's certificate may submit tasks only for a task that runs on that worker. It proves that with
// the worker's secret `task_key`. Strays are runs that go on after the worker was presumed dead.
std::string Core::State::refusal_outside_task(Client& client) {
  const Rights& rights = client.rights;
  if (const auto found = workers_by_name.find(rights.worker); found != workers_by_name.end()) {
    const Worker& worker = *found->second;
    // A task that has just ended counts too. Its result travels on another connection, so it can overtake the tasks
    // that it has submitted.
    // `options.silence` is the time for which a peer may send nothing. It serves as the limit of that delay.
    const bool has_task = !worker.assigned.empty() || !worker.strays.empty() ||
                          (worker.task_ended && now - *worker.task_ended <= options.silence);
    if (has_task && worker.task_key == rights.task_key) return "";
  }
  return logged_refusal(client, rights.certificate + " may submit tasks only from inside a task");
}

std::string Core::State::refusal_unless_admin(Client& client, std::string_view action) {
  if (client.rights.is_admin) return "";
  return logged_refusal(
      client, client.rights.certificate + " may not " + std::string(action) + ". Use the access file of an admin");
}

// Returns `text`, and logs it at most once a second for each client.
std::string Core::State::logged_refusal(Client& client, std::string text) {
  if (client.logged_refusals.allows(now)) {
    log(Log::Level::kWarning, "a request of client " + in_quotes(client.name) + " is refused: " + text);
  }
  return text;
}

}  // namespace penstock::scheduler
