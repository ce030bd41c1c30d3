// Drains a graph with scatter() at its end, because emit() would have delivered its elements without scatter().
#pragma once

#include <memory>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::client {

// Lets the last handle of the graph wait for the elements in flight, and exit(0) if the graph still exists then. The program
// fails if that is not possible, or if the graph has an error that nothing has read. Keep the result with the nodes.
std::shared_ptr<void> drain_at_end(const detail::Shared<detail::Graph>& graph,
                                   const std::weak_ptr<detail::TaskPort>& port);

}  // namespace penstock::client
