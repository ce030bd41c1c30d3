// Explains why a large file gets no blocks, or a window no partial results. An obstacle is a text with a cause and a remedy.
#pragma once

#include <string>

#include "penstock/detail/remote_stream.hpp"

namespace penstock::detail {

// In quotes. For a node that only transports elements, this is the name of the node that the program has asked for.
std::string shown_name(NodeBase& node);

inline constexpr const char* kLackOfWorkers =
    "no worker was ready for this program. Workers take over when they are ready. "
    "To wait for them, call Client::wait_for_workers() first";

// These return obstacles.
std::string needs_each_element(NodeBase& node);
std::string cannot_be_sent(NodeBase& node);

// Returns a window in event time or a total that gets the node's elements one by one, or null.
NodePtr first_window_after(NodeBase& node);
// Returns the text for note_slow_path().
std::string why_no_fold(NodeBase& window, const std::string& obstacle);

// For a scatter() that has got many single elements. Warns if they are quick and come from a finite file.
// `obstacle` is that of the nodes after it, or empty.
void warn_if_without_blocks(Scatter& scatter, const std::string& obstacle);

}  // namespace penstock::detail
