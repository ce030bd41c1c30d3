// Sends a *run*, a group of consecutive elements of a stream, to the workers as one task, because a task for each quick
// element would cost more than its functions. Each element still gets its own result, error and retries. The client's
// Driver calls submit_run().
//
// The core treats the run like any other task, so it survives lost workers and connections. An element that fails in it
// becomes a task of its own, and the core decides whether it runs again. If the whole run fails, for example because it
// kills its workers, each of its elements becomes a task of its own. These tasks run alone, so that only the cause
// fails. But if no element can be the cause, as when no worker has the code, each task gets the failure of the run.
//
// A worker *divides* a run when one element takes several times as long as usual, so that this *straggler* does not
// delay the others (worker/core/slow_tasks.cpp). The worker returns the results of the earlier elements at once, and
// the task continues with the straggler alone. The client submits the later elements again, for any worker to run.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "client/core/event.hpp"
#include "client/run_cells.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::client {

// The cause in the outcome of a run that has failed as a whole, unless it was cancelled.
struct FailedRun final : detail::FailedTask {
  explicit FailedRun(Failure why) : failure(std::move(why)) {}
  const Failure failure;
};

// The interface through which runs use the client's core. The driver and the simulation implement it. Thread-safe.
//
// `want` says where a large result must be when its cell gets the outcome. Want::kHere fetches it into this process,
// and Want::kAnywhere lets it stay on its worker.
class RunPort {
 public:
  struct Submitted {
    detail::CellPtr cell;
    absl::Cord batch;                     // shares its bytes with the task
    detail::CellPtr straggler = nullptr;  // gets the result of the slow element if the run is divided
  };

  virtual ~RunPort() = default;

  // Returns how many elements a run of this plan should have at most.
  virtual std::size_t longest_run(const PlanPtr& plan, detail::Want want) = 0;
  // Submits a run whose inputs are encoded in `batch`. `position` is its position in the client's queue, and 0 means
  // the end.
  virtual Submitted submit_whole(const PlanPtr& plan, detail::Payload batch, TaskId position) = 0;
  // Submits one element as a task. `before` has the position of its run, and its failure there if it had one.
  virtual detail::CellPtr submit_one(const PlanPtr& plan, std::string input, detail::Want want, InRun before) = 0;
  // Reports the total run time and result size of so many elements, from which the length of later runs follows.
  virtual void measured(const PlanPtr& plan, Duration run, std::size_t elements, std::size_t bytes) = 0;
  // Cancels the task of this cell, which is one *part* of the work for a run: its straggler, or elements that were
  // submitted again. A run calls it when it no longer needs that result, for example because it was cancelled itself.
  virtual void cancel_part(const detail::CellPtr& cell) = 0;
  // Reads the failure of an item of a TaskBatchResult.
  virtual FailurePtr failure_of(std::string_view serialised) = 0;
  virtual std::weak_ptr<RunPort> weak_port() = 0;
};

// Submits the inputs in one or more runs, and returns one cell for all of them. See TaskPort::submit_run().
detail::CellPtr submit_run(RunPort& port, const PlanPtr& plan, detail::RunValues inputs, detail::Want want);

}  // namespace penstock::client
