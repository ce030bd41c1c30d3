// Finds elements that a node still stores although its input has ended. Otherwise they would vanish without a message.
#pragma once

#include <exception>
#include <vector>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Names the node. Call it on its thread.
std::exception_ptr unflushed_error(NodeBase& node);

// For the end of run(): returns a dead-letter stream that can get no further failure and has not ended, or null.
NodePtr spent_dead_letter_stream(Graph& graph);
// For the end of run(), when nothing is in flight. Returns null if no node has such elements.
std::exception_ptr find_unflushed(Graph& graph);
// For the nodes of a graph that is being destroyed. It logs nothing for streams that the program has left open.
void log_unflushed(const std::vector<NodePtr>& nodes);

}  // namespace penstock::detail
