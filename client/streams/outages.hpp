// Recognises the errors of tasks that a snapshot must not move past. Such an *outage* is not the fault of the element,
// so the next run must try it again.
#pragma once

#include <exception>

namespace penstock {
class TaskError;
}

namespace penstock::detail {

class NodeBase;

// Returns the same error, marked as an outage.
std::exception_ptr as_outage(const TaskError& error);

// Returns the error as a persisted graph sees it: a worker without memory is an outage, because the next run may have
// more. `error` may be null.
std::exception_ptr in_persisted_graph(std::exception_ptr error);

// Stops the snapshots at the first outage of a task. It is for a node whose state misses a failed element, or after
// which no gather() may see the error. Use it on the node's loop.
class OutageWatch {
 public:
  // At the first outage in a persisted graph, stops the snapshots, reports the error and returns true. `error` may be
  // null.
  bool see(const NodeBase& node, const std::exception_ptr& error);

 private:
  bool has_seen_ = false;
};

}  // namespace penstock::detail
