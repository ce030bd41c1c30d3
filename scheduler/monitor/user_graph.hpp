// Restores the graph that the user wrote, by merging each inner node into the node that the client names for it.
//
// Only the pages and their JSON use this graph. The diagnosis and the metrics need the real nodes.
#pragma once

#include <cstdint>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the id of the node that shows this one. A node with an invalid `part_of` shows itself.
std::uint64_t shown_id(const StreamSnapshot& stream, std::uint64_t node);

// Returns the stream without inner nodes. The nodes that show them have their figures and edges.
StreamSnapshot user_graph_of(const StreamSnapshot& stream);

}  // namespace penstock::scheduler
