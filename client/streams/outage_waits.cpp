#include "client/streams/outage_waits.hpp"

#include <memory>
#include <optional>
#include <utility>

#include "client/run_cells.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// Follows the attempts of one task, or of one run. Each callback has its own copy.
struct OutageWait {
  PortPtr port;
  Want want;
  Shared<NodeLife> gather;
  CellPtr result = std::make_shared<Cell>();
  Retried retried = {};

  void await(const CellPtr& task) const {
    result->follow(task);
    task->watch([*this, task] { finished(task); });
  }

  void finished(const CellPtr& task) const {
    const Outcome& outcome = task->outcome();
    if (outcome.many && !outcome.many->parts.empty()) {
      // The elements of a run that have failed are tasks of their own by now.
      RunBuilder all(nullptr, {}, 0);
      for (const Run::Part& part : outcome.many->parts)
        all.add(part.elements, waiting_out(port, part.cell, want, gather));
      return forward(all.take(), result);
    }
    if (!outcome.failed || !is_outage(outcome.error)) return result->settle(outcome);
    if (const NodePtr node = gather->pin()) {
      node->loop()->post(node->while_alive([wait = *this, &node = *node, task]() mutable { wait.pause(node, task); }));
    } else {
      result->settle(outcome);
    }
  }

  // Runs on the loop of the gather(), like the retries of a local node.
  void pause(NodeBase& node, const CellPtr& failed) {
    const std::optional<Duration> time = node.pause_before_retry(failed->outcome().error, retried);
    if (!time) return result->settle(failed->outcome());
    node.after_pause(*time, [*this, failed] {
      if (result->settled()) return;  // it was cancelled
      const CellPtr task = port->submit_again(*failed->outcome().failed, TimePoint::max());
      await(want == Want::kHere ? here(port, task) : task);
    });
  }
};

}  // namespace

CellPtr waiting_out(const PortPtr& port, const CellPtr& task, Want want, const Shared<NodeLife>& gather) {
  if (!gather) return task;
  const OutageWait wait{port, want, gather};
  wait.await(task);
  return wait.result;
}

}  // namespace penstock::detail
