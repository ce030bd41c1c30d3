// On a distributed stream, accumulate(), keyed_accumulate() and keyed_process() keep their states in the client, and
// send them to workers together with the next elements. All three must submit such tasks, wait for them, cancel them
// and recover from their failures. Each node owns a KeyedTasks, the *engine*, which does that. README.md in this folder
// lists its rules.
#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "absl/functional/any_invocable.h"
#include "client/core/key_batching.hpp"
#include "client/core/task_recovery.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/tasks/accumulate_batch.hpp"

namespace penstock::detail {

// Lets a map with string keys find a string_view without copying it.
struct KeyBytesHash : std::hash<std::string_view> {
  using is_transparent = void;
};

// Runs the tasks of one node that sends states to the workers, together with the elements for these states. The node
// owns the states, and writes and reads the bytes of its tasks. The engine sizes the tasks, sends them to the worker of
// the last task, cancels them, and decides how the node recovers when one fails.
//
// The node must put each state into at most one task at a time, and change it only when that task has succeeded. Then a
// task can run again on any worker.
//
// The engine must be a part of its node, and be used on one loop. That loop also runs the handlers, unless the node has
// been destroyed. The destructor cancels the tasks in flight.
class KeyedTasks {
 public:
  // A handler gets the settled cell of its task. That task does not count as in flight any more.
  using Handler = absl::AnyInvocable<void(const CellPtr&)>;

  // Uses only `priority`, `worker` and `resources` of the options, because the calls of a task fail separately.
  KeyedTasks(NodeBase& node, PortPtr port, Stage stage, const TaskOptions& options);
  ~KeyedTasks();
  KeyedTasks(const KeyedTasks&) = delete;
  KeyedTasks& operator=(const KeyedTasks&) = delete;

  const Stage& stage() const { return plan_->stages().front(); }
  // Sets the name under which later tasks appear in reports and errors.
  void set_name(std::string name);

  // ---- sizing

  client::KeyBatching& batching() { return batching_; }
  // Returns the number of threads in the cluster, but at least 1.
  std::size_t threads() const;

  // ---- running

  // Submits a task, and returns its cell. The task runs on `last_worker`, unless that worker is lost, is busy while
  // another one is idle, or another one stores parts of the input. `last_worker` may be null.
  CellPtr submit(Encoded input, WorkerNamePtr last_worker, std::shared_ptr<Loop> loop, Handler handler);
  // Treats any other cell like a task in flight, such as the cell of an input that the client reads from a worker.
  void await(const CellPtr& cell, std::shared_ptr<Loop> loop, Handler handler);
  bool is_busy() const { return !in_flight_.empty(); }
  // Cancels all tasks in flight. Their handlers still run.
  void cancel();

  // Turns the name in a task's result into the `last_worker` for the next task. All keys of a worker share one string.
  WorkerNamePtr worker_named(std::string_view name);

  // ---- errors

  // Decides what the node does with the calls of a task that has failed as a whole. `error` must not be null.
  static client::Recovery recovery_from(const std::exception_ptr& error, client::TaskContents task);
  // Returns the error of one call that has failed in a successful task.
  std::exception_ptr error_of(const AccumulateItem& failed) const;

 private:
  struct InFlight {
    CellPtr cell;
    Handler handler;
  };

  NodeBase& node_;
  const PortPtr port_;
  PlanPtr plan_;
  client::KeyBatching batching_;
  std::list<InFlight> in_flight_;
  std::unordered_map<std::string, WorkerNamePtr, KeyBytesHash, std::equal_to<>> workers_;
};

}  // namespace penstock::detail
