#include "client/streams/accumulate_tasks.hpp"

#include <utility>

#include "client/streams/outages.hpp"
#include "penstock/task_error.hpp"
#include "runtime/graph/slow_path.hpp"

namespace penstock::detail {

PlanPtr accumulate_plan(const PortPtr& port, Stage stage, const TaskOptions& options, const NodeBase& node) {
  TaskOptions of_batch;
  of_batch.priority = options.priority;
  of_batch.worker = options.worker;
  of_batch.resources = options.resources;
  stage.node = node.life()->id();
  return port->make_plan({std::move(stage)}, std::move(of_batch));
}

PlanPtr renamed(const PortPtr& port, const Plan& plan, std::string name) {
  auto stages = plan.stages();
  stages.front().name = std::move(name);
  return port->make_plan(std::move(stages), plan.options());
}

std::exception_ptr of_whole_task(std::exception_ptr error) {
  try {
    std::rethrow_exception(error);
  } catch (const BadArguments& bad) {
    return as_outage(bad);
  } catch (...) {
    return error;
  }
}

std::exception_ptr error_of(const AccumulateItem& failed, const Plan& plan) {
  const auto kind = failed.error_type.empty() ? TaskErrorKind::kBadArguments : TaskErrorKind::kRaised;
  return make_task_error({kind, failed.error_type, failed.error_text, plan.stages()[0].function, failed.worker,
                          failed.attempt, failed.is_outage});
}

bool has_killed_workers(const std::exception_ptr& error) {
  try {
    if (error) std::rethrow_exception(error);
  } catch (const WorkerLost& lost) {
    return !lost.is_outage();
  } catch (...) {
    return false;
  }
  return false;
}

// The run time includes the encoding, which is nearly all of it for frequencies().
void warn_if_travel_dominates(client::TravelCost& cost, NodeBase& node, const Plan& plan, const Outcome& outcome,
                              std::size_t elements) {
  const bool only_counts = plan.stages().front().only_counts;
  if (elements == 0 || !cost.add_task(elements, outcome.size(), only_counts ? Duration::zero() : outcome.run)) return;
  note_slow_path(node, "gets " + std::to_string(outcome.size() / elements) +
                           " bytes back from the workers for each element, which costs more than " +
                           (only_counts ? "counting. Call gather() before frequencies()"
                                        : "its function. Call gather() before it") +
                           ", or use a total such as by(key).count() if only the last result matters");
}

}  // namespace penstock::detail
