// Passes an element or a mark into the node at the end of an edge, after any wait in a Sequencer.
#pragma once

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/graph/cycle_end.hpp"

namespace penstock::detail {

// Says who must see the elements of an edge, besides its node.
struct EdgeUse {
  bool is_recorded = false;  // the snapshots see them
  bool is_measured = false;
  bool is_sampled = false;
};

// An element without its type, and the functions that push, keep or free it.
struct ElementOnEdge {
  void* value;
  bool may_move;  // otherwise the value is const
  const ElementCalls& calls;
  EdgeUse use;
};

inline void enter_element(const NodeBase& from, Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery) {
  NodeBase& to = inlet.node();
  if (element.use.is_recorded && !to.snapshotter()->element_enters(inlet, from, element.value, delivery)) return;
  NodeMeter* const meter = element.use.is_measured ? to.meter() : nullptr;
  if (meter == nullptr) return element.calls.push(inlet, element.value, element.may_move, delivery);
  const NodeRun run(*meter);
  ElementObserver* const samples = element.use.is_sampled ? meter->samples.load(std::memory_order_acquire) : nullptr;
  samples != nullptr ? samples->push(inlet, element.value, element.may_move, element.calls, delivery)
                     : element.calls.push(inlet, element.value, element.may_move, delivery);
}

// Passes the mark into the inlet. An end on an edge of dead letters does not enter, because a dead-letter stream does
// not end with the nodes whose errors it gets.
inline void enter_mark(NodeBase& from, Upstreams& inlet, Mark mark, bool has_dead_letters, Delivery& delivery) {
  if (!has_dead_letters || !mark.is_end()) return inlet.pass(mark, from, delivery);
  if (!end_cycle(inlet.node(), &from, delivery)) inlet.stop_counting(from, delivery);
}

}  // namespace penstock::detail
