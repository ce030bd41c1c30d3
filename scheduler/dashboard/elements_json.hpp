// The last elements and the frequent keys of a node, if its program has set show_elements:
//
//   {"good": [SAMPLE, ..], "failed": [..], "late": [..],                  newest first
//    "keys": [{"json": "\"a\"", "key": "a", "count": 7, "share": 0.7}],   most frequent first
//    "keyed": 10, "is_exact": true}                                       otherwise the counts may be a little too low
//
// A SAMPLE is {"unix_ms": .., "json": "{\"id\":1}", "element": {"id": 1}, "origin": "a.csv, line 7", "error": ".."}.
// Unknown texts are empty. "element" and "key" are null if the text in "json" was cut. Pages show that text, because
// JavaScript rounds large integers.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <vector>
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the elements of a node, or null if the program has sent nothing valid for it. `stream` must have its inner
// nodes too.
nlohmann::json elements_json(const StreamSnapshot& stream, const StreamNode& node);

// The scheduler does not know the origins of failed tasks. Returns the errors with origins that the program's own
// gather() has for this function, oldest first.
std::vector<NodeError> gathered_errors(const StreamSnapshot& stream, const StreamNode& function);

}  // namespace penstock::scheduler
