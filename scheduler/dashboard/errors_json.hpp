// Failed tasks, errors of nodes and lost workers as JSON, for all pages that show them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// The last failed tasks, oldest first:
//   [{"id": .., "at": .., "client": .., "task": .., "kind": "raised", "type": .., "text": .., "worker": .., "attempt": ..,
//     "element": "1-17", "input_bytes": .., "submitted": .., "run": .., "stream": {"id": .., "name": ..} or null,
//     "deaths": [{"at": .., "worker": .., "reason": ..}]}]
// `id` counts failed tasks since the scheduler started. `element` is the same for all attempts of a task. `deaths` are
// earlier attempts whose worker died. `max_text` is in bytes.
nlohmann::json errors_json(const Snapshot& snapshot, std::size_t max_text);

// The 100 nodes in programs that have failed last, newest first, each with its last error:
//   [{"client": .., "stream": {"id": .., "name": ..}, "node": {"id": .., "name": ..}, "failed": .., "at": .., "type": ..,
//     "text": ..}]
// A gather() is left out if errors_json() has tasks of its program's streams, because these are the same errors.
nlohmann::json node_errors_json(const Snapshot& snapshot);

// The errors of tasks and of nodes in the last 10 min.
struct RecentErrors {
  std::uint64_t count = 0;
  bool is_exact = true;  // false: there may have been more than the scheduler remembers
};
RecentErrors recent_errors(const Snapshot& snapshot);

// The last workers that were lost, newest first:
//   [{"worker": .., "at": .., "reason": .., "running": [{"task": .., "client": .., "number": ..}], "output": .., "back": ..}]
// `output` has the last lines, at most `max_output` bytes. `back` is the time until the worker joined again, or null.
nlohmann::json exits_json(const Snapshot& snapshot, std::size_t max_output);

}  // namespace penstock::scheduler
