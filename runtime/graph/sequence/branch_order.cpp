// Records in which order a program has connected the branches of a node, and makes the sequence numbers of elements
// follow that order. A join then gets its input in the same order with and without workers.
#include "runtime/graph/sequence/branch_order.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "runtime/graph/sequence/node_sequence.hpp"

namespace penstock::detail {
namespace {

// Returns the rank of a new branch, or 0 if the branch begins with a transparent node. A rank is inserted into a
// sequence number before its last part, which counts children. Ranks start above any such count, so the number of an
// element sorts before the numbers in all its branches.
std::uint64_t rank_for(Upstreams& inlet) PENSTOCK_REQUIRES(shape_mutex()) {
  static std::uint64_t last = std::uint64_t{1} << 62U;
  return inlet.node().facts().is_transparent ? 0 : ++last;
}

// Adds the node and the transparent nodes after it to `members`. Adds the ranks of their other branches to `ranks`, in
// the order in which an element visits these branches.
void collect_fork(NodeBase& node, std::vector<NodeBase*>& members, std::vector<std::uint64_t>& ranks)
    PENSTOCK_REQUIRES(shape_mutex(), sequence_mutex()) {
  if (node.sequence() == nullptr || std::ranges::find(members, &node) != members.end()) return;
  members.push_back(&node);
  for (const BranchOrder::Branch& branch : node.sequence()->branch_order.branches) {
    // A branch without a rank begins with a transparent node, which belongs to the fork.
    if (branch.rank != 0) {
      ranks.push_back(branch.rank);
    } else {
      collect_fork(branch.inlet->node(), members, ranks);
    }
  }
}

}  // namespace

void note_branch(OutletBase& from, Upstreams& inlet) {
  NodeBase& node = from.node();
  const bool is_needed = node.facts().is_transparent || inlet.node().facts().is_transparent;
  if (!is_needed && node.sequence() == nullptr) return;
  BranchOrder& order = node.need_sequence().branch_order;
  const MutexLock lock(sequence_mutex());
  // A list that exists gets the new edge. Otherwise the first edge that needs the list fills it with all present edges.
  if (!order.branches.empty()) return order.branches.push_back({&inlet, rank_for(inlet)});
  if (!is_needed) return;
  for (Upstreams* const each : from.downstreams().inlets()) order.branches.push_back({each, rank_for(*each)});
}

void forget_branch(NodeBase& from, const Upstreams& inlet) {
  if (from.sequence() == nullptr) return;
  const MutexLock lock(sequence_mutex());
  std::vector<BranchOrder::Branch>& branches = from.sequence()->branch_order.branches;
  // A stream may be connected to one inlet several times. Only the newest of these edges is removed.
  const auto newest = std::ranges::find(branches.rbegin(), branches.rend(), &inlet, &BranchOrder::Branch::inlet);
  if (newest != branches.rend()) branches.erase(std::prev(newest.base()));
}

std::vector<NodeBase*> fork_at(NodeBase& node) {
  if (node.facts().is_transparent) return {};
  std::vector<NodeBase*> members;
  std::vector<std::uint64_t> ranks;
  const MutexLock lock(sequence_mutex());
  collect_fork(node, members, ranks);
  return std::ranges::is_sorted(ranks) ? std::vector<NodeBase*>() : members;
}

// Tells the queues in the branches from which tracker their numbers derive. The first node of a fork reserves new
// numbers for that, and a transparent node uses those that the element already has.
void BranchVisit::begin(NodeBase& from, bool is_element) {
  NodeSequence& sequence = *from.sequence();
  if (!sequence.branch_order.is_ranked.load(std::memory_order_acquire)) return;
  order_ = &sequence.branch_order;
  if (from.facts().is_transparent) {
    // The gather() of elements that are in the client has no queue, so the node before it still has their numbers.
    branch_.emplace(sequence.tracker ? sequence.tracker.get() : BranchScope::current_tracker());
    return;
  }
  const std::size_t count = is_element ? RunScope::current_elements() : 1;
  numbers_.emplace(count, order_->tracker->reserve(count));
  branch_.emplace(order_->tracker.get());
}

void BranchVisit::enter_next() {
  const MutexLock lock(sequence_mutex());
  if (branch_ && next_ < order_->branches.size()) branch_->set_rank(order_->branches[next_++].rank);
}

}  // namespace penstock::detail
