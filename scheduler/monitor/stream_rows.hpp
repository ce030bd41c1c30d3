// Adds up the rows of the nodes of a stream, so that branches do not multiply them.
#pragma once

#include <vector>

#include "penstock/detail/row_totals.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the calculator of totals for this graph. The counts that it gets must have the order of `nodes`.
detail::RowTotals totals_of(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges);

// Sets `rows.all` to the totals of these nodes, and of the removed and destroyed ones in `rows`.
void add_up(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges, StreamRows& rows);

}  // namespace penstock::scheduler
