// Gives the counts of a client's futures to the dashboard, and implements Client::show_progress().
#include <vector>

#include "client/driver.hpp"
#include "client/future_bars.hpp"
#include "penstock/client.hpp"
#include "runtime/monitor/progress/progress_printer.hpp"

namespace penstock {

std::vector<client::FunctionCounts> client::Driver::function_counts() const {
  // The client of a worker's tasks is no program.
  if (!options_.worker.empty()) return {};
  const detail::MutexLock lock(mutex_);
  return state_.core.function_counts();
}

void Client::show_progress() const {
  client::Driver& own = driver();
  client::FutureBars bars;
  const detail::ProgressPrinter printer(
      "client", [&](const detail::ProgressPrinter::Frame& frame) { return bars.lines(own.function_counts(), frame); });
  own.wait_until_settled();
}

}  // namespace penstock
