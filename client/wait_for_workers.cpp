// Implements Client::wait_for_workers(), which blocks until the cluster has a given number of workers. If the client
// uploads its program, waiting alone would never end: the machines of the cluster start an uploaded program only when a
// task needs it. So the function first submits a trivial task in that case. This file also chooses the workers of
// run_on_all().
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "client/driver.hpp"
#include "client/wait_log.hpp"
#include "penstock/client.hpp"
#include "penstock/error.hpp"

namespace penstock {
namespace {

// Submits a trivial task, because hosts start an offered program only when a task waits for it. Throws CodeNotAvailable
// if the program does not run there.
void start_upload(const Client& client, client::Driver& driver, Interval timeout) {
  const Future<int> task(driver.invite_program(), client.port(), nullptr);
  if (!task.wait_for(timeout)) return task.cancel();
  try {
    task.get();
  } catch (const CodeNotAvailable&) {
    if (client.workers() == 0) throw;
  } catch (const Error&) {  // workers may still connect in time
  }
}

bool runs_this_program(const WorkerInfo& worker) { return !worker.leaving && !worker.is_foreign; }

}  // namespace

void Client::wait_for_workers(Size count, Interval timeout) const {
  const unsigned wanted = count.count_at_least(0, "wait_for_workers(): the number");
  const auto begin = std::chrono::steady_clock::now();
  const std::chrono::nanoseconds limit = timeout.not_negative("wait_for_workers(): the timeout");
  if (wanted > 0 && workers() == 0 && driver().offers_program()) start_upload(*this, driver(), timeout);
  const std::chrono::nanoseconds used = std::chrono::steady_clock::now() - begin;
  if (driver().wait_for_workers(wanted, limit - std::min(used, limit))) return;
  throw TimeoutError("timed out waiting for " + std::to_string(wanted) + " workers: the scheduler at " + address() +
                     " has " + std::to_string(workers()) + ". Start more with `" + client::worker_command(address()) +
                     "`, or use a longer timeout");
}

// If the cluster has only workers of other programs, this one is uploaded first.
std::vector<WorkerInfo> Client::workers_for_all() const {
  std::vector<WorkerInfo> all = list_workers();
  if (all.empty() || !driver().offers_program() || std::ranges::any_of(all, runs_this_program)) return all;
  if (workers() == 0) wait_for_workers(1);
  return list_workers();
}

// If all workers are foreign, they get the tasks anyway, whose errors then say why they cannot run.
std::vector<std::string> Client::usable_workers(const std::vector<WorkerInfo>& workers) {
  const bool has_choice = std::ranges::any_of(workers, runs_this_program);
  std::vector<std::string> names;
  for (const WorkerInfo& worker : workers) {
    if (has_choice ? !runs_this_program(worker) : worker.leaving) continue;
    names.push_back(worker.name);
    names.insert(names.end(), worker.processes.begin(), worker.processes.end());
  }
  return names;
}

}  // namespace penstock
