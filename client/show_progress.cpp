// Gives the counts of a client's futures to those who show them.
#include <vector>

#include "client/driver.hpp"

namespace penstock {

std::vector<client::FunctionCounts> client::Driver::function_counts() const {
  // The client of a worker's tasks is no program.
  if (!options_.worker.empty()) return {};
  const detail::MutexLock lock(mutex_);
  return state_.core.function_counts();
}

}  // namespace penstock
