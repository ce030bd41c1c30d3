// Finds the nodes whose work nobody needs any more after a node such as take_until() has ended its stream early, and
// decides from when on they may drop their elements.
#include "penstock/detail/graph/early_end.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

// Whether the node's stream has ended, or no node downstream needs its elements. Such a node is called *unheard*.
bool has_no_listener(NodeBase& node) {
  const auto* const outlet = node.as_outlet();
  return outlet != nullptr && !outlet->downstreams().anybody_listens();
}

// Whether the unheard nodes lead from a source to the ended node, and do not branch. This counts like a stopped source.
// It covers a source that has emitted all of its elements: that has nothing to stop, but may still wait for their
// tokens.
bool is_only_branch_of_source(const std::vector<NodeBase*>& unheard, const NodeBase& ended) {
  const auto is_source = [](NodeBase* node) { return node->as_source() != nullptr; };
  const auto branches = [&ended](NodeBase* node) {
    return node != &ended && node->as_outlet()->downstreams().count() > 1;
  };
  return std::ranges::any_of(unheard, is_source) && std::ranges::none_of(unheard, branches);
}

// Returns the last barrier that the node must pass before it may drop elements. A barrier may have reached the ended
// node through another input. In that snapshot the stream is still open, so it needs all elements before the barrier.
std::int64_t last_barrier_before_end(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  if (node.snapshotter() == nullptr) return 0;
  std::int64_t last = 0;
  for (NodeBase* const later : walk({&node}, Direction::kDown, has_no_listener)) {
    if (has_passed_end(*later)) last = std::max(last, later->snapshotter()->last_barrier());
  }
  return last;
}

}  // namespace

std::vector<NodePtr> Cancellable::mark_before(NodeBase& ended, bool stops_source) {
  std::vector<NodePtr> marked;
  if (!ends_early(ended)) return marked;
  std::vector<NodeBase*> unheard = walk({&ended}, Direction::kUp, has_no_listener);
  stops_source = stops_source || is_only_branch_of_source(unheard, ended);
  // If the source continues, the search stops at a join. That join still needs its inputs, or it would never release
  // the tokens of the last elements that it has stored.
  const auto is_in_vain = [](NodeBase& node) { return has_no_listener(node) && node.facts().role != Role::kJoin; };
  if (!stops_source) unheard = walk({&ended}, Direction::kUp, is_in_vain);
  for (NodeBase* const node : unheard) {
    auto* const work = node->as_cancellable();
    NodePtr pinned = work != nullptr ? node->life()->pin() : nullptr;
    if (work == nullptr || !pinned) continue;
    // Setting outlet_ flags the node, so it comes last. A node that was flagged before keeps its barrier.
    work->has_stopped_source_ = stops_source;
    if (work->outlet_ == nullptr) work->last_needed_barrier_ = last_barrier_before_end(*node);
    work->outlet_ = node->as_outlet();
    marked.push_back(std::move(pinned));
  }
  // The newest nodes come first, which are usually the ones furthest downstream.
  std::ranges::sort(marked, std::greater(), [](const NodePtr& node) { return node->life()->id(); });
  return marked;
}

// The answer can become false again, because a node that was connected after the end listens.
bool Cancellable::may_drop() const {
  OutletBase& outlet = *outlet_;
  const NodeSnapshotter* const snapshotter = outlet.node().snapshotter();
  return !outlet.downstreams().anybody_listens() &&
         (snapshotter == nullptr || snapshotter->last_barrier() >= last_needed_barrier_);
}

void log_earlier_end(const NodeBase& node) {
  log(LogLevel::kWarning, "persist",
      "'" + node.name() + "' has ended its stream in an earlier run, so it passes no more elements");
}

}  // namespace penstock::detail
