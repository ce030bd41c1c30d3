// The library builds some calls of the user from several nodes, but the dashboard should show the graph that the user
// wrote. The helper nodes are called inner nodes. The client sets `part_of` of each to the id of the visible node that
// it belongs to. This file merges the inner nodes into their visible nodes.
//
// Only the pages and their JSON use this graph. The diagnosis and the metrics need the real nodes.
#pragma once

#include <cstdint>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the id of the visible node for an inner node. Returns `node` itself if it is visible, or if its `part_of` is
// invalid.
std::uint64_t shown_id(const StreamSnapshot& stream, std::uint64_t node);

// Returns a copy of the stream without inner nodes. Each visible node gets the figures and edges of its inner nodes.
StreamSnapshot user_graph_of(const StreamSnapshot& stream);

}  // namespace penstock::scheduler
