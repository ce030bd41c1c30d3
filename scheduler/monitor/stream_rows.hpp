// The dashboard shows what has become of a stream's rows: how many were read, filtered, late, written and so on. The
// code calls these fates. Each node counts its own rows, but a plain sum would count a row twice if it takes two
// branches. These functions apply RowTotals, which avoids that, to the nodes that a client has reported.
#pragma once

#include <vector>

#include "penstock/detail/row_totals.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the calculator of totals for this graph. The counts that it gets must have the order of `nodes`.
detail::RowTotals totals_of(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges);

// Sets `rows.all` to the totals of these nodes. It adds `rows.removed` and `rows.destroyed`, the counts of nodes that
// no longer exist.
void add_up(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges, StreamRows& rows);

}  // namespace penstock::scheduler
