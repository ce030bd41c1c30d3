// Ends a cycle in a graph when its inputs have ended.
//
// A node usually ends when all its inputs have. In a cycle, that would never happen, because one input is the edge that
// comes back. But the end must not overtake the elements that still go round. So probes (probe.hpp), which wait behind
// the elements in each node, pass the cycle until no element comes back. Then the first node that still stores
// elements, such as an incomplete batch, is *flushed*: it must emit them. After that, the probes begin again. When
// nothing is left, the end enters at the edge that comes back.
#pragma once

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Begins to end the cycle that `node` is in. Call it when `input`, which feeds `node`, has ended. For close() of the
// node itself, `input` is null. Returns false unless the node is in a cycle whose other inputs have ended too.
// Otherwise the delivery waits until the cycle has ended.
bool end_cycle(NodeBase& node, const NodeBase* input, Delivery& delivery);

// Call it for each edge that closes a cycle. Until the first call, end_cycle() returns at once, so programs without
// cycles do not search their graphs.
void note_cycle();

}  // namespace penstock::detail
