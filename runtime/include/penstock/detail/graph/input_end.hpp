// Tells a node at the end of its stream whether it has got all of its input.
//
// run() also ends a stream whose source has failed, so that batches and sinks deliver the elements that they have. But
// such an end completes no window, and no file that would replace another one.
#pragma once

#include <cstdint>
#include <string>

namespace penstock::detail {

class NodeBase;

enum class InputEnd : std::uint8_t {
  kComplete,     // also after the program's own stop() or close(), and after a signal to a live source
  kInterrupted,  // a signal has stopped a finite source
  kFailed,       // an error has stopped a source, or a finite job has lost elements in an outage or at a limit
};

InputEnd input_end_of(NodeBase& node);
// Returns the reason why the input is not complete, for a message. Returns null if it is complete.
const char* text_of_end(InputEnd end);

// Whether all elements of this node come from finite sources.
bool has_finite_input(NodeBase& node);
// Whether the input is finite, and the node comes after a total or any_order, which hold results back until the end.
bool gets_results_at_end(NodeBase& node);

}  // namespace penstock::detail
