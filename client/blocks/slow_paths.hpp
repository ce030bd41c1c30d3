// The texts that explain why a node supplies no step. An obstacle is a text with a cause and a remedy.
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

// Returns a window in event time or a total that gets the node's elements one by one, or null.
NodePtr first_window_after(NodeBase& node);
// Returns the text for note_slow_path() about a window that gets no partial results.
std::string why_no_fold(NodeBase& window, const std::string& obstacle);

}  // namespace penstock::detail
