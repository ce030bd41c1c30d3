// Implements ErrorPolicy::wait_out() for the functions between scatter() and gather(). The gather() has only results, so it
// cannot repeat a task. Instead it tells the nodes before it to submit their tasks through waiting_out().
#pragma once

#include <atomic>
#include <utility>

#include "penstock/detail/graph/node_life.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// The base of the nodes whose tasks can wait out an outage. Thread-safe.
class WaitsOutOutages {
 public:
  // Makes the later tasks follow the policy of this gather(). Only the first call has an effect.
  void wait_out_for(Shared<NodeLife> gather) {
    const MutexLock lock(gather_mutex_);
    if (is_set_) return;
    gather_ = std::move(gather);
    is_set_ = true;
  }

 protected:
  ~WaitsOutOutages() = default;
  // Returns the argument for waiting_out().
  Shared<NodeLife> waiting_gather() const { return is_set_ ? gather_ : Shared<NodeLife>(); }

 private:
  Mutex gather_mutex_;
  std::atomic<bool> is_set_{false};
  Shared<NodeLife> gather_;  // It is constant once `is_set_` is true.
};

// Returns a cell that gets the outcome of `task`, which is that of an element or a run. An element that fails with an outage runs
// again, for as long as the policy of `gather` says. If `gather` is null, the result is `task` itself.
CellPtr waiting_out(const PortPtr& port, const CellPtr& task, Want want, const Shared<NodeLife>& gather);

}  // namespace penstock::detail
