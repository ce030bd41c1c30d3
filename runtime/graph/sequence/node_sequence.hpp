// A join must get its elements in the order of a local graph, although some of them wait for workers. A node can help
// with that in three ways, and a NodeSequence stores the object for each:
// - A *tracker* numbers the elements in the node's queue. sequence_tracker.hpp explains the whole mechanism.
// - A *sequencer* makes elements wait before a join until their number is the earliest (sequencer.hpp).
// - A *branch order* remembers in which order the program has connected the node's branches (branch_order.hpp).
#pragma once

#include <atomic>

#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/sequence/branch_order.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"
#include "runtime/graph/sequence/sequencer.hpp"

namespace penstock::detail {

// The tracker, the sequencer and the branch order of one node. Only the queues of distributed streams, the joins after
// them, and the nodes directly before scatter() and gather() have a NodeSequence.
struct NodeSequence {
  NodeSequence() = default;
  ~NodeSequence() { delete sequencer.load(); }
  NodeSequence(const NodeSequence&) = delete;
  NodeSequence& operator=(const NodeSequence&) = delete;

  Shared<SequenceTracker> tracker;             // tracks the node's own queue; set in the node's constructor
  std::atomic<Sequencer*> sequencer{nullptr};  // owned, and never replaced
  BranchOrder branch_order;
  bool has_unordered_queue = false;  // its elements may overtake each other; set in the node's constructor
};

// These functions return null if the node has no sequencer or no tracker.
inline Sequencer* sequencer_of(const NodeBase& node) {
  const NodeSequence* const sequence = node.sequence();
  return sequence != nullptr ? sequence->sequencer.load(std::memory_order_acquire) : nullptr;
}
inline SequenceTracker* tracker_of(const NodeBase& node) {
  const NodeSequence* const sequence = node.sequence();
  return sequence != nullptr ? sequence->tracker.get() : nullptr;
}

// Runs the action after the elements that wait in the node's sequencer, or at once if the node has none.
template <class Action>
void after_waiting_elements(const NodeBase& node, Action action, Delivery& delivery) {
  if (Sequencer* const sequencer = sequencer_of(node)) return sequencer->after_waiting(std::move(action), delivery);
  action(delivery);
}

// Whether the node is part of a fork that leads to a join, so that its branches have ranks.
inline bool is_in_fork(const NodeBase& node) {
  const NodeSequence* const sequence = node.sequence();
  return sequence != nullptr && sequence->branch_order.is_ranked.load(std::memory_order_acquire);
}

// Whether the end of `from` has left that node, but still waits in the sequencer before this inlet.
inline bool is_end_delayed(const NodeBase& from, Upstreams& inlet) {
  const Sequencer* const sequencer = sequencer_of(inlet.node());
  return sequencer != nullptr && sequencer->delays_end(from, inlet);
}

}  // namespace penstock::detail
