// A program that sets show_elements sends samples of each node's last elements, and its most frequent keys. This file
// checks these samples, and makes the JSON that the dashboard's page of a node and `penstock peek` show. "keyed" is the
// number of elements whose keys were counted.
//
//   {"good": [SAMPLE, ..], "failed": [..], "late": [..],                  newest first
//    "keys": [{"json": "\"a\"", "key": "a", "count": 7, "share": 0.7}],   most frequent first
//    "keyed": 10, "is_exact": true}                                       otherwise the counts are estimates
//
// A SAMPLE is {"unix_ms": .., "json": "{\"id\":1}", "element": {"id": 1}, "origin": "a.csv, line 7", "error": ".."}.
// Unknown texts are empty. "element" and "key" are null if the text in "json" was cut. Pages show that text, because
// JavaScript rounds large integers.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <vector>
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Returns the elements of a node, or null if the program has sent nothing valid for it. The samples may be in inner
// nodes, which the library has added for this node. So `stream` must be the real graph, not that of user_graph_of().
nlohmann::json elements_json(const StreamSnapshot& stream, const StreamNode& node);

// Returns the errors of a function on workers together with their origins, such as "a.csv, line 7", oldest first. They
// come from the gather() after the function, because the scheduler does not know the origins of failed tasks.
std::vector<NodeError> gathered_errors(const StreamSnapshot& stream, const StreamNode& function);

}  // namespace penstock::scheduler
