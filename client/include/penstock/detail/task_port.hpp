// The interface through which streams and futures use a cluster. The session implements it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/asio.hpp"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/codec/payload.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/tasks/stage.hpp"
#include "penstock/loop.hpp"
#include "penstock/task_options.hpp"

namespace penstock::proto_link {
class Poller;
}

namespace penstock::detail {

class FailedTask {
 public:
  virtual ~FailedTask() = default;
};

// Null stands for the default options.
using TaskOptionsPtr = std::shared_ptr<const TaskOptions>;
inline const TaskOptions& options_of(const TaskOptionsPtr& options) {
  static const TaskOptions usual;
  return options ? *options : usual;
}

// The deadline of a task that is submitted now.
inline TimePoint deadline_of(const TaskOptions& options) {
  return options.deadline ? end_after(*options.deadline) : TimePoint::max();
}

// Stages that are registered with a session. Immutable. The last reference removes them from the session.
class Plan {
 public:
  virtual ~Plan() = default;
  virtual const std::vector<Stage>& stages() const = 0;
  virtual const TaskOptions& options() const = 0;
};
using PlanPtr = std::shared_ptr<const Plan>;

// The result of this cell belongs before byte `at` of a task's input.
struct FuturePart {
  std::size_t at = 0;
  CellPtr cell;
};

// An encoded value. Parts of it may be stored on workers.
struct Encoded {
  Encoded() = default;
  Encoded(std::string all) : bytes(std::move(all)) {}  // NOLINT: implicit by design
  Encoded(Payload all) : large(all.memory()) {         // NOLINT
    if (!large) bytes = all.take();
  }
  explicit Encoded(const Outcome& outcome) { add(outcome); }

  // Appends the value of a settled cell, which must have no error.
  void add(const Outcome& outcome);

  std::string bytes;
  SharedMemoryPtr large;  // if not null, the whole value, instead of `bytes`
  Few<KeptPart> kept;
  Few<std::shared_ptr<const void>> uses;  // keeps alive what the bytes refer to, such as broadcast values
  TimePoint deadline = TimePoint::max();  // of the task whose input it is
  std::vector<FuturePart> futures;        // only in an input, and then without `large` and `kept`
};

// Whether a large result must be in this process when its cell settles.
enum class Want : std::uint8_t { kHere, kAnywhere };

// The name of a worker.
using WorkerNamePtr = std::shared_ptr<const std::string>;

// Thread-safe.
class TaskPort {
 public:
  virtual ~TaskPort() = default;

  virtual PlanPtr make_plan(std::vector<Stage> stages, TaskOptions options = {}) = 0;

  // Returns the plan of a single function call; calls of the same function share it. Throws Error if the function's
  // module has no build-id.
  virtual PlanPtr call_plan(const TaskEntry& entry, const std::string& constants, const TaskOptions& options) = 0;

  // The same for a plan that keeps objects on its workers. It ends a few seconds after its last use.
  virtual PlanPtr brief_call_plan(const TaskEntry& entry, const std::string& constants, const TaskOptions& options) {
    return call_plan(entry, constants, options);
  }

  // The same as one of these two for a function of saved().
  virtual PlanPtr saved_call_plan(const TaskEntry& entry, const std::string& constants, const TaskOptions& options,
                                  const SavedAs& /*saved*/, bool /*is_brief*/) {
    return call_plan(entry, constants, options);
  }

  // The same for a task that the workers know by name.
  virtual PlanPtr call_plan(const Stage& named, const TaskOptions& options) = 0;

  // Submits a task without blocking. The cell settles with the outcome, or with TaskCancelled if the session closes
  // first. `near` is the preferred worker; null if there is none.
  virtual CellPtr submit(const PlanPtr& plan, Encoded input, Want want, WorkerNamePtr near = nullptr) = 0;
  // The same for each of the values of a run, with as few tasks as seems best. The cell settles with a run, or with an
  // error for all elements.
  virtual CellPtr submit_run(const PlanPtr& plan, const Run& inputs, Want want) = 0;
  // Calls reminder(now) at this time, on a thread that users' functions never block.
  virtual void remind(TimePoint at, absl::AnyInvocable<void(TimePoint)> reminder) = 0;
  // Reads the parts of a value that are on workers. The cell settles with the whole value.
  virtual CellPtr bring(Encoded value) = 0;
  // Announces a task whose arguments are not available yet. It counts as in flight until the
  // returned handle is destroyed.
  virtual std::shared_ptr<void> expect_task() = 0;
  // Runs a failed task again, as a new task.
  virtual CellPtr submit_again(const FailedTask& task, TimePoint deadline) = 0;
  // Cancels the task of the cell, which settles with TaskCancelled.
  virtual void cancel(const CellPtr& cell) = 0;
  // For the task of a block that the client can read itself. It is cancelled when workers are missing.
  // An invitation waits for workers instead, but Client::close() does not wait for it.
  virtual void make_optional(const CellPtr&, bool /*is_invitation*/) {}

  // Offers a value to the workers while the result exists, without blocking. Returns null if it cannot.
  virtual std::shared_ptr<const void> broadcast(const std::string&, Payload) { return nullptr; }

  // Lets the end of the client wait until the cell has settled, and check that its error was read.
  virtual void expect_effect(const CellPtr&, bool /*is_callback*/) {}
  // Returns the poller of the connection, or null.
  virtual std::shared_ptr<proto_link::Poller> poller_of_session() const { return nullptr; }
  // Whether the connection to the scheduler is lost at the moment.
  virtual bool is_cut_off() const { return false; }

  // Shows the graph in the dashboard while it exists.
  virtual void watch(const Shared<Graph>&) {}

  // Whether PENSTOCK_VERIFY is on, so that the client runs some tasks itself.
  virtual bool verifies() const { return false; }

  // The number of threads of all workers, as last reported.
  virtual unsigned threads() const = 0;

  // The number of tasks without an outcome that belong to these nodes. The ids are as in Stage::node, and sorted.
  virtual std::size_t tasks_of(const std::vector<std::uint64_t>& nodes) const = 0;

  // The loop for timers, and for results of streams that have no loop.
  virtual const std::shared_ptr<Loop>& loop() const = 0;
};
using PortPtr = std::shared_ptr<TaskPort>;

// Works like cell.wait(), but answers sooner if the cell belongs to a task of this port.
void wait_for_cell(const std::weak_ptr<TaskPort>& port, Cell& cell);
// Works like wait_for_cell() for the first of `count` cells, and returns the index of a settled one.
std::size_t wait_for_first_cell(const std::weak_ptr<TaskPort>& port, std::size_t count,
                                absl::FunctionRef<Cell&(std::size_t)> cell_at);

// Notes that the task on the calling thread, if there is one, has submitted this cell's task.
void note_submitted(const PortPtr& port, const CellPtr& cell);

// Notes a task that returns nothing. The end of its client waits for it, and so does the task that has submitted it.
void note_effect(const std::weak_ptr<TaskPort>& port, const CellPtr& cell);

// A completion handler that runs without an executor of the program. The end of the client waits while this object exists.
class AwaitedCallback {
 public:
  explicit AwaitedCallback(const std::weak_ptr<TaskPort>& port);
  AwaitedCallback(const AwaitedCallback&) = delete;
  AwaitedCallback& operator=(const AwaitedCallback&) = delete;
  ~AwaitedCallback();

  // Call it before the handler, on its thread. That thread must destroy the object too.
  void begin();

 private:
  const CellPtr cell_ = std::make_shared<Cell>();
  bool has_begun_ = false;
};

// Tracks outstanding work, so that the executor runs until the handler has been called.
template <class Executor>
auto with_work(const Executor& executor) {
  return asio::prefer(executor, asio::execution::outstanding_work.tracked);
}

// Returns a cell that settles with the whole value of `cell`, read from workers if necessary. It can be `cell` itself.
CellPtr here(const std::weak_ptr<TaskPort>& port, const CellPtr& cell);

// Calls then(cell) when the whole value is here. Small values, the usual case, need no second cell.
template <class Then>
void when_here(std::weak_ptr<TaskPort> port, const CellPtr& cell, Then then) {
  cell->watch([port = std::move(port), cell, then = std::move(then)]() mutable {
    if (cell->outcome().kept.empty()) return then(cell);
    const CellPtr brought = here(port, cell);
    brought->watch([brought, then = std::move(then)]() mutable { then(brought); });
  });
}

}  // namespace penstock::detail
