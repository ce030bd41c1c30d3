// Tells a node at the end of its stream whether it has got all of its input.
//
// run() also ends a stream whose source has failed, so that batches and sinks deliver the elements that they have. But
// such an end completes no window, and no file that would replace another one.
#pragma once

#include "penstock/detail/files/end_of_input.hpp"

namespace penstock::detail {

class NodeBase;

InputEnd input_end_of(NodeBase& node);

// Whether all elements of this node come from finite sources.
bool has_finite_input(NodeBase& node);
// Whether the input is finite, and the node comes after a total or any_order, which hold results back until the end.
bool gets_results_at_end(NodeBase& node);

}  // namespace penstock::detail
