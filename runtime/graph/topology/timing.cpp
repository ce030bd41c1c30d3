// Implements TimingWalk (timing_walk.hpp), which finds out from the nodes upstream whether elements have event times.
// The two functions of detail/graph/timing.hpp are at the end: each locks the graph and makes one such search.
#include "runtime/graph/topology/timing_walk.hpp"

#include <vector>

namespace penstock::detail {
namespace {

void add_timing(Timing& to, const Timing& more) {
  to.some_timed = to.some_timed || more.some_timed;
  to.some_untimed = to.some_untimed || more.some_untimed;
  to.has_revisions = to.has_revisions || more.has_revisions;
  to.clocks.insert(more.clocks.begin(), more.clocks.end());
  to.windows.insert(more.windows.begin(), more.windows.end());
}

}  // namespace

std::vector<NodeBase*> TimingWalk::feeders_of(Upstreams& inlet) {
  std::vector<NodeBase*> feeders;
  for (OutletBase* const from : inlet.from()) {
    if (!from->downstreams().closes_cycle(&inlet)) feeders.push_back(&from->node());
  }
  for (NodeBase* const failing : inlet.dead_letters_of()) {
    if (!failing->dead_letter_closes_cycle()) feeders.push_back(failing);
  }
  return feeders;
}

// This function uses no recursion, because a graph can be a very long chain. Each node is on the stack twice: first to
// add its feeders, and then, with `has_inputs`, to combine their results.
Timing TimingWalk::of_output(NodeBase& node) {
  std::vector<std::pair<NodeBase*, bool>> stack{{&node, false}};
  while (!stack.empty()) {
    const auto [next, has_inputs] = stack.back();
    stack.pop_back();
    if (has_inputs) {
      Timing timing = of_inputs(*next);
      next->change_timing(timing);
      known_[next] = std::move(timing);
    } else if (known_.try_emplace(next).second) {
      stack.emplace_back(next, true);
      for (Upstreams* const inlet : next->inlets()) {
        for (NodeBase* const feeder : feeders_of(*inlet)) stack.emplace_back(feeder, false);
      }
    }
  }
  return known_[&node];
}

Timing TimingWalk::of_input(Upstreams& inlet) {
  Timing timing{.some_untimed = !inlet.is_fed()};
  for (NodeBase* const feeder : feeders_of(inlet)) add_timing(timing, of_output(*feeder));
  return timing;
}

// A join gives its tuple a time if any part has one. So one input whose elements all have times is enough to clear
// `some_untimed`.
Timing TimingWalk::of_inputs(NodeBase& node) {
  const std::vector<Upstreams*> inlets = node.inlets();
  Timing timing{.some_untimed = inlets.empty()};
  bool has_timed_input = false;
  for (Upstreams* const inlet : inlets) {
    Timing input{.some_untimed = !inlet->is_fed()};
    for (NodeBase* const feeder : feeders_of(*inlet)) add_timing(input, known_[feeder]);
    has_timed_input = has_timed_input || (input.some_timed && !input.some_untimed);
    add_timing(timing, input);
  }
  timing.some_untimed = timing.some_untimed && !has_timed_input;
  return timing;
}

Timing timing_of_output(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  return TimingWalk().of_output(node);
}

Timing timing_of_inputs(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  TimingWalk walk;
  Timing timing;
  for (Upstreams* const inlet : node.inlets()) add_timing(timing, walk.of_input(*inlet));
  return timing;
}

}  // namespace penstock::detail
