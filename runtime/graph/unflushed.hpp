// Finds elements that a node still stores although its input has ended. Otherwise they would vanish without a message.
#pragma once

#include <exception>
#include <vector>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Returns the error that names the node. Call it on the node's thread.
std::exception_ptr unflushed_error(NodeBase& node);

// Returns a dead-letter stream that can get no further failure and has not ended, or null. run() calls it at its end.
NodePtr spent_dead_letter_stream(Graph& graph);
// Returns the error for a node that has such elements, or null. run() calls it at its end, when nothing is in flight.
std::exception_ptr find_unflushed(Graph& graph);
// Logs such elements for the nodes of a graph that is being destroyed. It logs nothing for streams that the program has
// left open.
void log_unflushed(const std::vector<NodePtr>& nodes);

}  // namespace penstock::detail
