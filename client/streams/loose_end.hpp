// A snapshot must not count an element as done before its task has finished. Usually gather() ensures that, because it
// keeps each barrier behind the earlier results. But a branch may end without gather(), as in scatter().map(upload).
// The last node of such a *loose end* then uses this class in a persisted graph. It keeps each mark behind the tasks
// before it, and reports their errors.
#pragma once

#include <memory>

#include "client/streams/ordered_queue.hpp"
#include "client/streams/outages.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// A member of a node that may have no downstream node. It queues the node's tasks and marks in order, and takes them on
// the client's loop. Its destructor cancels the remaining tasks. Thread-safe.
class LooseEnd {
 public:
  LooseEnd(NodeBase& node, PortPtr port);
  ~LooseEnd();
  LooseEnd(const LooseEnd&) = delete;
  LooseEnd& operator=(const LooseEnd&) = delete;

  // Whether a node with so many downstream nodes needs this queue. A persisted graph cannot change, so the answer stays
  // true.
  bool is_needed(std::size_t branches) const { return branches == 0 && node_->snapshotter() != nullptr; }

  // Queues an element, whose task must have been submitted.
  void add(RemoteElement element);
  void add(Mark mark, Delivery delivery);

 private:
  void pump();

  NodeBase* const node_;
  const PortPtr port_;
  const std::shared_ptr<OrderedQueue> queue_;
  OutageWatch outages_;
};

// Gives the error of a task whose result nothing uses to the handler of the graph.
void report_loose_error(NodeBase& node, const Ticket& ticket, const std::exception_ptr& error);

}  // namespace penstock::detail
