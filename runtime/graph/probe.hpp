// A *probe* waits until the elements that are in some nodes now have left them, while later elements keep coming. The
// end of a cycle and idle watermarks use it to learn that nothing earlier is in flight.
#pragma once

#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {

// Describes one probe. The probe visits `nodes` in their order, so each node must come after those that feed it. In
// each node, it waits behind the queued elements. The *origin* is the node that sends the probe and wants the answer.
struct Probe {
  NodeLives nodes;
  Mark mark = Mark::probe();
  // Runs before the probe enters a node, on that node's loop if it has one. If the function holds the delivery, the
  // probe waits until it is released.
  absl::AnyInvocable<void(NodeBase&, Delivery&)> visit;
  // Runs after the last node, on the loop of the origin, unless the origin was destroyed. If nothing is queued, it may
  // run inside send_probe().
  absl::AnyInvocable<void()> then;
};

// Returns a probe that follows all elements from the sources to this node, also those in incomplete batches.
Probe probe_to(NodeBase& node);
// Returns a probe that follows the elements which are in flight to this inlet. It does not wait for incomplete batches.
Probe probe_to(Upstreams& inlet);

// Starts the probe. `origin` must have a loop, and the call must come from that loop. drain() does not wait for the
// probe.
void send_probe(NodeBase& origin, Probe probe);

}  // namespace penstock::detail
