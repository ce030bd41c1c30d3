// Finds out whether the elements of a node have event times, before any element has come. The answer follows from the
// nodes upstream: an event_time() gives times to the elements after it. Windows and joins in event time ask here when
// they are built, so that they can refuse an unsuitable input with a clear error.
#pragma once

#include <memory>
#include <set>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

struct ClockFacts;
struct EmittedWindows;

// Says whether the elements at some point have event times. `some_timed` and `some_untimed` are both true where streams
// with and without times meet. They are both false if only an edge that closes a cycle leads there.
struct Timing {
  bool some_timed = false;
  bool some_untimed = false;
  // A window upstream may emit several results for one window, because of allowed_lateness or early_every.
  bool has_revisions = false;
  std::set<std::shared_ptr<const ClockFacts>> clocks = {};  // the event_time() nodes that make the watermarks
  // The elements may be the results of these windows: see detail/time/cut_windows.hpp.
  std::set<std::shared_ptr<const EmittedWindows>> windows = {};
};

// The first function describes the elements that the node emits, and the second those of all its inputs together. Both
// lock shape_mutex().
Timing timing_of_output(NodeBase& node);
Timing timing_of_inputs(NodeBase& node);

}  // namespace penstock::detail
