// Keeps the order of branches when scatter() or gather() stands between a node and some of them.
//
// A local graph has neither node, so it takes the branches in the order in which the program has connected them. On
// workers, all branches after one gather() would take their turn together:
//
//   const auto results = s.gather();     local: s --> a, b, c      on workers: s --> gather --> a, c
//   results.map(a);                                                              --> b
//   s.map(b);
//   results.map(c);
//
// If the two orders differ, the node and these *transparent* ones, scatter() and gather(), form a *fork*. An element
// gets one sequence number (sequence_tracker.hpp) for the whole fork. Each branch then adds its rank to that number,
// whenever the element gets there.
//
// The *rank* of a branch says when it was connected: a, b and c above have increasing ranks. So a join after these
// branches gets their results in the order a, b, c, as in the local graph.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"

namespace penstock::detail {

// The branches of one node, with their ranks. Only a transparent node and the node before it keep this list.
struct BranchOrder {
  struct Branch {
    Upstreams* inlet;
    std::uint64_t rank;  // increases with the time of connecting; 0 for a transparent node
  };

  std::vector<Branch> branches PENSTOCK_GUARDED_BY(sequence_mutex());  // in the order of the edges
  // Only the first node of a fork has a tracker. It is set before `is_ranked`, and never replaced.
  Shared<SequenceTracker> tracker;
  std::atomic<bool> is_ranked{false};  // the node is part of a fork that leads to a join
};

// These functions update the branches of a node. Call them after the edge was added or removed.
void note_branch(OutletBase& from, Upstreams& inlet) PENSTOCK_REQUIRES(shape_mutex());
void forget_branch(NodeBase& from, const Upstreams& inlet) PENSTOCK_REQUIRES(shape_mutex());

// Returns the nodes of the fork that begins with this node, or nothing if its edges already have the local order.
std::vector<NodeBase*> fork_at(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

// Exists while a node passes an element or a mark to its branches. It does nothing outside of a fork.
class BranchVisit {
 public:
  BranchVisit(NodeBase& from, bool is_element) {
    if (from.sequence() != nullptr) begin(from, is_element);
  }
  // Makes the emit() wait if a sequencer has paused the fork.
  void hold_if_paused(Delivery& delivery) {
    if (numbers_) order_->tracker->hold_if_paused(delivery);
  }
  // Gives the next branch its rank. Call it before each edge.
  void next_branch() {
    if (order_ != nullptr) enter_next();
  }

 private:
  void begin(NodeBase& from, bool is_element);
  void enter_next();

  BranchOrder* order_ = nullptr;
  // The index of the branch that comes next.
  std::size_t next_ = 0;
  // Only the first node of a fork sets this member, which owns the sequence numbers of the elements.
  std::optional<RunScope> numbers_;
  std::optional<BranchScope> branch_;
};

}  // namespace penstock::detail
