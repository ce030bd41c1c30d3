// Implements Client::wait_for_workers(), which blocks until the cluster has a given number of workers. If the client
// uploads its program, waiting alone would never end: the machines of the cluster start an uploaded program only when a
// task needs it. So the function first submits a trivial task in that case.
#include <algorithm>
#include <chrono>
#include <string>

#include "client/driver.hpp"
#include "client/wait_log.hpp"
#include "penstock/client.hpp"
#include "penstock/error.hpp"

namespace penstock {
namespace {

// Submits a trivial task, because hosts start an offered program only when a task waits for it. Throws CodeNotAvailable
// if the program does not run there.
void start_upload(const Client& client, Interval timeout) {
  // The task only stores the number 0 on a worker.
  const Future<int> task = client.scatter(0);
  if (!task.wait_for(timeout)) return task.cancel();
  try {
    task.get();
  } catch (const CodeNotAvailable&) {
    if (client.workers() == 0) throw;
  } catch (const Error&) {  // workers may still connect in time
  }
}

}  // namespace

void Client::wait_for_workers(Size count, Interval timeout) const {
  const unsigned wanted = count.count_at_least(0, "wait_for_workers(): the number");
  const auto begin = std::chrono::steady_clock::now();
  const std::chrono::nanoseconds limit = timeout.not_negative("wait_for_workers(): the timeout");
  if (wanted > 0 && workers() == 0 && driver().offers_program()) start_upload(*this, timeout);
  const std::chrono::nanoseconds used = std::chrono::steady_clock::now() - begin;
  if (driver().wait_for_workers(wanted, limit - std::min(used, limit))) return;
  throw TimeoutError("timed out waiting for " + std::to_string(wanted) + " workers: the scheduler at " + address() +
                     " has " + std::to_string(workers()) + ". Start more with `" + client::worker_command(address()) +
                     "`, or use a longer timeout");
}

}  // namespace penstock
