// An *outage* is an error that is not the fault of the element, such as a full disk. If a snapshot counted such an
// element as done, a restart would skip it, and it would be lost. So the snapshots must stop at an outage, and the
// program tries the element again after its restart. The nodes of distributed streams use this file to recognise
// outages among the errors of their tasks.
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

// Stops the snapshots at the first outage of a task. Two kinds of node need it, because they cannot leave that to
// gather(): one whose state would be saved without the failed element, and one whose error may never reach a gather().
// Use it on the node's loop.
class OutageWatch {
 public:
  // At the first outage in a persisted graph, stops the snapshots, reports the error and returns true. `error` may be
  // null.
  bool see(const NodeBase& node, const std::exception_ptr& error);

 private:
  bool has_seen_ = false;
};

}  // namespace penstock::detail
