// Ends a cycle when its inputs have ended.
//
// The end cannot wait for the edge that comes back, and it must not overtake the elements that still go round. So
// probes pass the cycle until no element comes back. A probe (probe.hpp) waits behind the elements in each node. Then
// the first node that stores elements is flushed, and the probes begin again. When nothing is left, the end enters
// where the cycle closes.
#pragma once

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Begins to end the cycle that `node` is in. Call it when `input`, which feeds `node`, has ended. For close() of the
// node itself, `input` is null. Returns false unless the node is in a cycle whose other inputs have ended too.
// Otherwise the delivery waits until the cycle has ended.
bool end_cycle(NodeBase& node, const NodeBase* input, Delivery& delivery);

// Call it for each edge that closes a cycle. Until the first call, the ends of streams search no graph.
void note_cycle();

}  // namespace penstock::detail
