// A stream can end early, for example when slice() has all the elements that it wants. The nodes before it are then
// *unneeded*, and workers should not keep computing results that nobody takes. The nodes of distributed streams that
// queue elements call these functions to drop the elements and to cancel their tasks.
#pragma once

#include "client/streams/ordered_queue.hpp"
#include "penstock/detail/graph/early_end.hpp"

namespace penstock::detail {

// Drops the elements of the ticket. Other branches may wait for the same tasks, so these are cancelled only when no
// copy of the ticket is left. The cell may be null.
void drop_unneeded(const Cancellable& node, const PortPtr& port, Ticket ticket, CellPtr cell);

// Drops the elements of the node's queue. Tasks that serve only this node are cancelled at once.
void drop_queued(NodeBase& node, const PortPtr& port, OrderedQueue& queue);

// Submits the element's task and adds it to the queue, unless the node is unneeded.
void queue_if_needed(Cancellable& node, const PortPtr& port, OrderedQueue& queue, RemoteElement element, Want want);

// Whether the elements that the node has passed on are unneeded too.
bool are_results_unneeded(NodeBase& node);

}  // namespace penstock::detail
