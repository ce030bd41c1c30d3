// Adds up the rows of the nodes of a stream, so that branches do not multiply them.
#pragma once

#include <vector>

#include "penstock/detail/row_totals.hpp"
#include "scheduler/core/row_fates.hpp"
#include "scheduler/core/snapshot.hpp"

namespace penstock::scheduler {

// The counts for the result must have the order of these nodes.
detail::RowTotals totals_of(const std::vector<const StreamNode*>& nodes, const std::vector<StreamEdge>& edges);

// Sets `rows.all` from these nodes and the former ones.
void add_up(const std::vector<const StreamNode*>& nodes, const std::vector<StreamEdge>& edges, StreamRows& rows);

}  // namespace penstock::scheduler
