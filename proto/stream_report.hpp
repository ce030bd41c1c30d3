// Carries the figures of a stream from the client to the scheduler's dashboard. A GraphReport has the nodes and edges
// of a graph, with their counts and errors. The client converts it to a StreamReport of streams.proto, and the
// scheduler converts that back.
//
// The clocks of two processes cannot be compared. So a message contains the age of each time, counted from `now`.
#pragma once

#include "penstock/detail/graph/graph_report.hpp"
#include "streams.pb.h"

namespace penstock::proto_report {

// Returns the message for a report. Long names and error texts are shortened.
v1::StreamReport encode(const detail::GraphReport& from, detail::ReportTime now);

// Returns the report in a message, and moves the texts out of the message. It rejects nothing, and only caps the ages
// so that times cannot overflow. The scheduler's monitor limits all other values.
detail::GraphReport decode(v1::StreamReport&& from, detail::ReportTime now);

}  // namespace penstock::proto_report
