// The dashboard still lists a stream after its end, so that a user can see that a job has failed, and why. This file
// makes the JSON for one such stream. Its "row" is its line in the dashboard, which a restart of the stream continues.
// A stream is lost if its client has vanished. Times are as in streams_json.hpp.
//
//   {"id": "3-17", "row": .., "name": .., "client": {"id": .., "name": ..}, "restarts": ..,
//    "state": "finished|failed|lost|ended",      ended: its program has not told how
//    "text": "The stream orders of shop was lost: ..", "reason": .., "source_failed": .., "joined": .., "at": ..,
//    "incomplete": ..,                           a large share of its elements failed or was dropped
//    "back": ..,                                 the time until another stream continued its row, or null
//    "dismissed": .., "needs_attention": ..,     failed, lost or incomplete, and not back, dismissed or a day old
//    "total_in": .., "total_done": .., "failed": ..}
#pragma once

#include <nlohmann/json.hpp>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the value of "state".
const char* name_of(EndedStream::How how);
nlohmann::json ended_json(const EndedStream& stream, const Snapshot& snapshot);

}  // namespace penstock::scheduler
