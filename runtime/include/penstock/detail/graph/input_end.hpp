// Tells a node at the end of its stream whether it has got all of its input. Windows and file sinks ask this.
//
// An end mark does not prove that: run() also ends a stream whose source has failed, so that batches and sinks deliver
// the elements that they have. But after such an end, a window must not emit its result as if it were complete. And a
// sink must not replace an older file with its partial output.
#pragma once

#include "penstock/detail/files/end_of_input.hpp"

namespace penstock::detail {

class NodeBase;

// Returns whether the input of the node is complete, was interrupted by a signal, or has failed.
InputEnd input_end_of(NodeBase& node);

// Whether all elements of this node come from finite sources.
bool has_finite_input(NodeBase& node);
// Whether the input is finite, and results are held back upstream until the end. A total over the whole input does
// that, and so does the option any_order.
bool gets_results_at_end(NodeBase& node);

}  // namespace penstock::detail
