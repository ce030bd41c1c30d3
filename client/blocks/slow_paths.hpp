// Writes the texts that tell a user why a stream is slower than it could be. Workers are fastest when they do the work
// of the nodes after scatter() for a whole block of a file. If a node prevents that, the stream takes a *slow path*,
// and the warning names the *obstacle*: a cause with a remedy. For example: "'sink' needs each element in the client.
// If possible, give that node its own branch after scatter()". The planner and the make_step() functions of nodes use
// these texts.
#pragma once

#include <string>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Returns the node's name in quotes. For a node that only transports elements, it returns the name of the node that the
// program has asked for.
std::string shown_name(NodeBase& node);

// These two functions return the obstacles that many nodes share.
std::string needs_each_element(NodeBase& node);
std::string cannot_be_sent(NodeBase& node);

// Returns a window in event time, or a total, that is this node or follows it with no node between them that stores
// elements. Returns null if there is none. The caller warns that this window gets single elements.
NodePtr first_window_after(NodeBase& node);
// Returns the text for note_slow_path() about a window that gets no partial results.
std::string why_no_fold(NodeBase& window, const std::string& obstacle);

}  // namespace penstock::detail
