// Warns the user when a node takes a *slow path*: it computes the right results, but gains less from workers than it
// could. For example, a node may need each element in the client, although workers read the file. The planner of blocks
// and the keyed nodes of the client call this function, because the user would otherwise see only a slow job.
#pragma once

#include <string>

namespace penstock::detail {

class NodeBase;

// Logs a warning, and stores it for the dashboard. Only the first call for a node counts. `text` follows the node's
// name, gives the cause and the remedy, and has no full stop at its end. Thread-safe. It takes shape_mutex().
void note_slow_path(NodeBase& node, const std::string& text);

}  // namespace penstock::detail
