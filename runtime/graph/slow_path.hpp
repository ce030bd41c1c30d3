// Tells the user that a node gains less from workers than it could.
#pragma once

#include <string>

namespace penstock::detail {

class NodeBase;

// Logs a warning, which the dashboard adds to its verdict. Only the first call for a node counts.
// `text` follows the node's name, gives the cause and the remedy, and has no full stop at its end.
// Thread-safe. It takes shape_mutex().
void note_slow_path(NodeBase& node, const std::string& text);

}  // namespace penstock::detail
