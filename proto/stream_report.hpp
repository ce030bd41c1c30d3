// Converts the report of a stream to its message in streams.proto, and back.
//
// The clocks of two processes cannot be compared. So a message contains the age of each time, counted from `now`.
#pragma once

#include "penstock/detail/graph/graph_report.hpp"
#include "streams.pb.h"

namespace penstock::proto_report {

// Shortens long names and error texts.
v1::StreamReport encode(const detail::GraphReport& from, detail::ReportTime now);

// Accepts any message, and moves the texts out of it. It limits only the ages. The scheduler's monitor limits the rest.
detail::GraphReport decode(v1::StreamReport&& from, detail::ReportTime now);

}  // namespace penstock::proto_report
