// Submits, awaits and cancels the tasks that take states from the client to the workers, so that accumulate(),
// keyed_accumulate() and keyed_process() share these rules.
#include "client/keyed/keyed_tasks.hpp"

#include <algorithm>
#include <utility>

#include "client/streams/remote_outcome.hpp"
#include "penstock/detail/codec/exception_codec.hpp"
#include "penstock/error.hpp"
#include "penstock/task_error.hpp"

namespace penstock::detail {
namespace {

// Workers come and go, each with a new name. So the engine forgets all names when it has this many.
constexpr std::size_t kMostWorkerNames = 1024;

PlanPtr plan_with_states(TaskPort& port, Stage stage, const TaskOptions& options, const NodeBase& node) {
  TaskOptions of_task;
  of_task.priority = options.priority;
  of_task.worker = options.worker;
  of_task.resources = options.resources;
  stage.node = node.life()->id();
  return port.make_plan({std::move(stage)}, std::move(of_task));
}

// Returns whether the task is blamed for the death of its workers. In an outage, the cluster is at fault instead.
bool has_killed_workers(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const WorkerLost& lost) {
    return !lost.is_outage();
  } catch (...) {
    return false;
  }
}

}  // namespace

KeyedTasks::KeyedTasks(NodeBase& node, PortPtr port, Stage stage, const TaskOptions& options)
    : node_(node), port_(std::move(port)), plan_(plan_with_states(*port_, std::move(stage), options, node)) {}

KeyedTasks::~KeyedTasks() {
  for (const InFlight& task : in_flight_) cancel_all(port_, {task.cell});
}

void KeyedTasks::set_name(std::string name) {
  if (name == stage().name) return;
  auto stages = plan_->stages();
  stages.front().name = std::move(name);
  plan_ = port_->make_plan(std::move(stages), plan_->options());
}

std::size_t KeyedTasks::threads() const { return std::max(port_->threads(), 1U); }

CellPtr KeyedTasks::submit(Encoded input, WorkerNamePtr last_worker, std::shared_ptr<Loop> loop, Handler handler) {
  CellPtr cell = port_->submit(plan_, std::move(input), Want::kHere, std::move(last_worker));
  await(cell, std::move(loop), std::move(handler));
  return cell;
}

void KeyedTasks::await(const CellPtr& cell, std::shared_ptr<Loop> loop, Handler handler) {
  // The cell may settle on any thread, so the handler is posted to the loop. It runs only if the node still exists.
  auto finish = node_.while_alive([this, position = in_flight_.insert(in_flight_.end(), {cell, std::move(handler)})] {
    InFlight done = std::move(*position);
    in_flight_.erase(position);
    done.handler(done.cell);
  });
  cell->watch([loop = std::move(loop), finish = std::move(finish)]() mutable { loop->post(std::move(finish)); });
}

void KeyedTasks::cancel() {
  for (const InFlight& task : in_flight_) {
    if (!task.cell->settled()) port_->cancel(task.cell);
  }
}

WorkerNamePtr KeyedTasks::worker_named(std::string_view name) {
  if (name.empty()) return nullptr;
  if (const auto found = workers_.find(name); found != workers_.end()) return found->second;
  if (workers_.size() >= kMostWorkerNames) workers_.clear();
  return workers_[std::string(name)] = std::make_shared<const std::string>(name);
}

client::Recovery KeyedTasks::recovery_from(const std::exception_ptr& error, client::TaskContents task) {
  using client::FailureCause;
  if (has_killed_workers(error)) return client::recovery_from(FailureCause::kKilledWorkers, task);
  return client::recovery_from(is_outage(error) ? FailureCause::kOutage : FailureCause::kOther, task);
}

std::exception_ptr KeyedTasks::error_of(const AccumulateItem& failed) const {
  // A failure without the type of an exception means that the worker could not decode the element.
  const auto kind = failed.error_type.empty() ? TaskErrorKind::kBadArguments : TaskErrorKind::kRaised;
  return make_task_error({kind, failed.error_type, failed.error_text, stage().function, failed.worker, failed.attempt,
                          failed.is_outage, "", "", decode_exception(failed.cause)});
}

}  // namespace penstock::detail
