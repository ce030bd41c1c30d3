// Follows how far the sources of a stream are behind their input, and whether that lag grows.
#pragma once

#include <string>
#include <vector>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the lags of at most 64 sources in the report, each with its history from `before` and its trend.
std::vector<SourceLag> next_lags(std::vector<SourceLag> before, const GraphReport& report, TimePoint now);

// Returns "1200 messages" or "3 MiB".
std::string in_words(const SourceLag& lag);

}  // namespace penstock::scheduler
