// The lag of a source is the input that it has not read yet, in messages or bytes. A lag that keeps growing means that
// the stream is too slow. The monitor calls these functions to keep a history of each lag and to find its trend, which
// the dashboard and its diagnosis show.
#pragma once

#include <string>
#include <vector>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the lags of at most 64 sources in the report, each with its trend. `before` is the result for the previous
// report, whose histories the new lags continue.
std::vector<SourceLag> next_lags(std::vector<SourceLag> before, const GraphReport& report, TimePoint now);

// Returns "1200 messages" or "3 MiB".
std::string in_words(const SourceLag& lag);

}  // namespace penstock::scheduler
