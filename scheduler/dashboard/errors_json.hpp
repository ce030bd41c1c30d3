// Failed tasks and lost workers as JSON, for all pages that show them.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>

#include "scheduler/core/snapshot.hpp"

namespace penstock::scheduler {

// The last failed tasks, oldest first:
//   [{"id": .., "at": .., "client": .., "task": .., "kind": "raised", "type": .., "text": .., "worker": .., "attempt": ..,
//     "element": "1-17", "input_bytes": .., "submitted": .., "run": .., "stream": {"id": .., "name": ..} or null,
//     "deaths": [{"at": .., "worker": .., "reason": ..}]}]
// `id` counts failed tasks since the scheduler started. `element` is the same for all attempts of a task. `deaths` are
// earlier attempts whose worker died. `max_text` is in bytes.
nlohmann::json errors_json(const Snapshot& snapshot, std::size_t max_text);

// The number of tasks that failed in the last 10 min, of those that the scheduler remembers.
std::size_t recent_errors(const Snapshot& snapshot);

// The last workers that were lost, newest first:
//   [{"worker": .., "at": .., "reason": .., "running": [{"task": .., "client": .., "number": ..}], "output": .., "back": ..}]
// `output` has the last lines, at most `max_output` bytes. `back` is the time until the worker joined again, or null.
nlohmann::json exits_json(const Snapshot& snapshot, std::size_t max_output);

}  // namespace penstock::scheduler
