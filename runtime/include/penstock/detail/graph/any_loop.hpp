// Gives a loop to a node that has no preference, so that its graph can still be joined with the results of a gather().
#pragma once

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Works like need_loop({}), but the graph gives the default loop up if it is joined with one that has another loop. Call
// need_loop({}) before the node first uses the loop.
inline void need_any_loop(NodeBase& node) {
  node.life()->set_passes_later();
  node.context().domain->set_provisionally();
  node.loop()->check_after_fork();
}

}  // namespace penstock::detail
