// Adds up the rows of the nodes of a stream, so that branches do not multiply them.
#pragma once

#include <vector>

#include "penstock/detail/row_totals.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// The counts for the result must have the order of these nodes.
detail::RowTotals totals_of(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges);

// Sets `rows.all` from these nodes and the former ones.
void add_up(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges, StreamRows& rows);

}  // namespace penstock::scheduler
