// Finds out where elements enter a stream, and where they wait in it.
//
// An element is done when it has entered and no longer waits: it was delivered, filtered out or added to a window, or
// it has failed. So the stream keeps up if as many are done as enter, whatever its nodes are and wherever they run.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns how many elements have entered the stream at this node.
std::uint64_t entered_at(const NodeReport& node, const std::vector<EdgeReport>& edges);

// Returns how many elements are between scatter() and gather(), in a queue, or in a function that is running.
std::uint64_t unfinished_in(const GraphReport& report);

// Marks the nodes after a gather(), and returns those before a scatter().
std::set<std::uint64_t> mark_sides(StreamSnapshot& stream);

// Adds up the rows of all nodes, or returns nothing if the client counts no rows. `before` has the last report. It
// clears the waiting rows of those nodes in `report` whose scatter() counts them already.
std::optional<StreamRows> sum_rows(GraphReport& report, const StreamSnapshot& before);

}  // namespace penstock::scheduler
