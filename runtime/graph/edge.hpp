// The last step of an element or a mark on an edge: it enters the node at the end. Snapshots and the monitor see an
// element during this step. Usually the sending node takes the step directly. Before a join, a Sequencer
// (sequence/sequencer.hpp) may delay it to restore the order of elements. Both call these functions.
#pragma once

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/graph/outlet_meter.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "runtime/graph/cycle_end.hpp"

namespace penstock::detail {

// Says who must see the elements of an edge, besides its node.
struct EdgeUse {
  bool is_recorded = false;  // the node's snapshotter sees them
  bool is_measured = false;  // the node's meter measures their passage
  bool is_shown = false;     // the option show_elements may show them
  MeterTurn turn = {};       // says whether this element is timed and sampled
};

// An element without its type, and the functions that push, keep or free it.
struct ElementOnEdge {
  void* value;
  bool may_move;  // otherwise the value is const
  const ElementCalls& calls;
  const EdgeUse& use;  // A copy would cause a store-forwarding stall for each element.
};

// Pushes the element into the inlet, and shows it to the node's meter if there is one.
void enter_measured(Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery);

// Pushes the element into the inlet. The snapshotter refuses it if another copy of the program has taken over.
inline void enter_element(const NodeBase& from, Upstreams& inlet, const ElementOnEdge& element, Delivery& delivery) {
  if (element.use.is_recorded && !inlet.node().snapshotter()->element_enters(inlet, from, element.value, delivery))
    return;
  if (element.use.is_measured) {
    enter_measured(inlet, element, delivery);
  } else {
    element.calls.push(inlet, element.value, element.may_move, delivery);
  }
}

// Passes the mark into the inlet. An end on an edge of dead letters does not enter, because a dead-letter stream does
// not end with the nodes whose errors it gets. Such an end may begin the end of a cycle. Otherwise its edge only stops
// holding the watermark back.
inline void enter_mark(NodeBase& from, Upstreams& inlet, Mark mark, bool has_dead_letters, Delivery& delivery) {
  if (!has_dead_letters || !mark.is_end()) return inlet.pass(mark, from, delivery);
  if (!end_cycle(inlet.node(), &from, delivery)) inlet.stop_counting(from, delivery);
}

}  // namespace penstock::detail
