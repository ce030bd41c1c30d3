// The status of the cluster as JSON, for the page of workers and for other programs.
//
// Times are milliseconds since the scheduler started, and durations are milliseconds too, with at most two decimals.
// `unix_ms` is the wall clock at the time `at`, so a time `t` is `unix_ms - (at - t)` on the wall clock. If `at`
// decreases between two answers, the scheduler was restarted.
//
//   {"version": 1, "unix_ms": 1700000000000, "at": 12034.5, "is_local": false, "errors_recent": 3,
//    "tasks": {"waiting": .., "assigned": .., "running": ..},
//    "counters": {"submitted": .., "done": .., ..},          as in struct Counters
//    "throughput": 1250.0, "latency": {"p50": 0.31, "p99": 1.2},
//    "rates": [[at, done, failed], ..],                      a second each, oldest first
//    "histograms": {"latency": {"upper": [..], "counts": [..], "count": .., "sum": ..}, "run": ..},
//    "labels": ["resize", ..],
//    "workers": [{"id": .., "name": .., .., "timeline": [[[begin, length, label, tasks, failed],
//                 ..] of one thread, ..],                   `label` is an index into `labels`
//                 "running": [{"task": .., "begin": .., "usual": .., ..}],   the longest first
//                 "memory_history": [[at, bytes], ..], "output": ".."}, ..],
//    "plans": [..], "clients": [..],
//    "errors": [{.., "element": "1-17", "deaths": [{"at": .., "worker": .., "reason": ..}]}],  oldest first
//    "node_errors": [..],  see errors_json.hpp
//    "exits": [{"worker": .., "at": .., "reason": .., "running": [{"task": .., "client": .., "number": ..}], "output": "..",
//               "back": ..}]}                                newest first; back: until it joined again, or null
//
// Bytes that are not UTF-8 become U+FFFD, and numbers that are not finite become 0.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

struct StatusQuery {
  // Returns only the parts of timelines that ended after this time, in milliseconds since the start. A page that passes
  // the `at` of the last answer minus one second receives almost every part once.
  std::optional<double> since;
  std::optional<std::uint64_t> output_of;  // the id of a worker: adds its last lines of output
  std::size_t max_timelines = 256;         // threads; later workers get empty timelines
  std::size_t max_spans = 1000;            // the newest ones of each thread
  std::size_t max_text = 2000;             // bytes of each error text
};

// `now` is the wall clock at the time of the snapshot.
std::string status_json(const Snapshot& snapshot, std::chrono::system_clock::time_point now,
                        const StatusQuery& query = {});

// Returns {"status": "ok", "workers": 4, "uptime_seconds": 12.03}.
std::string health_json(const Snapshot& snapshot);

}  // namespace penstock::scheduler
