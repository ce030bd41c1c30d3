// Finds the joins whose inputs may arrive out of order because some elements wait for workers. It gives each such join
// a Sequencer, and tells the queues before it to number their elements.
#include "runtime/graph/sequence/sequence_plan.hpp"

#include <algorithm>
#include <iterator>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

using SequenceUse = SequenceTracker::Use;

// The findings of the planner about one node. A *queue* is a place where elements may wait out of the local order: a
// node with a tracker, or an input of a sequencer. branch_order.hpp explains forks and ranks.
struct PlannedNode {
  std::vector<GraphEdge> edges;          // the edges that lead to the node and close no cycle
  UpstreamQueues before_queue;           // the queues before the node, without its own
  UpstreamQueues before_output;          // the queues before the node, with its own
  UpstreamQueues before_fork;            // `before_output` without the tracker of the fork that begins here
  const NodeBase* last_queue = nullptr;  // the last node up to here in which elements may wait; null if there is none
  bool joins_queues = false;             // its inputs come from different queues, so it needs a sequencer
  bool shares_queues = false;            // a queue before it also feeds another branch
  bool is_in_fork = false;
  // A sequencer follows. Even one that is not needed compares numbers while the elements of a former input wait.
  bool precedes_sequencer = false;
  std::vector<NodeBase*> fork;              // the nodes of the fork that begins with this node
  SequenceUse use = SequenceUse::kNothing;  // the use of the node's output by later sequencers
};

// Plans one graph in two passes, while shape_mutex() is held. The first pass goes downstream, finds the queues before
// each node, and creates sequencers. The second goes upstream, and tells each tracker what the sequencers after it
// need.
class SequencePlanner {
 public:
  explicit SequencePlanner(Graph& graph) PENSTOCK_REQUIRES(shape_mutex())
      : nodes_(feeders_first(graph.borrowed_nodes())) {}

  void plan() PENSTOCK_REQUIRES(shape_mutex()) {
    for (NodeBase* const node : nodes_) find_queues(*node);
    std::for_each(nodes_.rbegin(), nodes_.rend(), [this](NodeBase* node) {
      shape_mutex().assume_held();
      apply(*node);
    });
  }

 private:
  // Takes the node through the first pass: it finds the queues before the node, and creates a sequencer if the node's
  // inputs come from different ones. The nodes before it have been visited.
  void find_queues(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
    PlannedNode& planned = planned_[&node];
    // First, collect the queues before all inputs, and compare the last queue of each input with that of the others.
    for (const GraphEdge& edge : edges_into(node)) {
      if (!closes_no_cycle(edge)) {
        has_cycles_ = true;
        continue;
      }
      const PlannedNode& before = planned_[&edge.from];
      // Each branch of a fork has its own turn, as if it had its own queue.
      const NodeBase* const queue = before.is_in_fork && !node.facts().is_transparent ? &node : before.last_queue;
      if (!planned.edges.empty() && (queue != planned.last_queue || queue == &node)) planned.joins_queues = true;
      planned.last_queue = queue;
      planned.edges.push_back(edge);
      const bool branches = neighbours_of(edge.from, Direction::kDown).size() > 1;
      if (before.shares_queues || (branches && !before.before_output.all.empty())) planned.shares_queues = true;
      add_trackers(planned.before_queue.all, before.before_output.all);
      planned.before_queue.nearest = before.before_output.nearest;
    }
    // Second, create the sequencer, whose inputs count as queues too. A sequencer is not thread-safe, so its node needs
    // a loop. can_be_destroyed() is false for those nodes of distributed streams into which any thread may push.
    planned.joins_queues = planned.joins_queues && node.can_be_destroyed() && node.loop() != nullptr;
    if (planned.joins_queues && sequencer_of(node) == nullptr) node.need_sequence().sequencer = new Sequencer(node);
    if (Sequencer* const sequencer = sequencer_of(node)) {
      SequenceTrackers inputs;
      for (const GraphEdge& edge : planned.edges) add_trackers(inputs, {sequencer->tracker_of(edge)});
      add_trackers(planned.before_queue.all, inputs);
      if (planned.joins_queues) planned.before_queue.nearest = std::move(inputs);
    }
    // Third, add the node's own queue, for the nodes after it.
    planned.before_output = planned.before_queue;
    SequenceTracker* const tracker = tracker_of(node);
    if (tracker != nullptr) {
      planned.before_output.nearest = {Shared(tracker)};
      add_trackers(planned.before_output.all, planned.before_output.nearest);
    }
    if (tracker != nullptr || planned.joins_queues) planned.last_queue = &node;
    // If the node's results may overtake each other, they have no order to keep, so later nodes treat the node as a
    // source. The exception is a node whose queues also feed another branch: its results could block that branch while
    // they wait for it.
    if (node.sequence() != nullptr && node.sequence()->has_unordered_queue && !planned.shares_queues) {
      planned.before_output = {};
      planned.last_queue = nullptr;
    }
    find_fork(node, planned);
  }

  // If a fork begins with this node, marks the fork's nodes, and gives the fork a tracker.
  void find_fork(NodeBase& node, PlannedNode& planned) PENSTOCK_REQUIRES(shape_mutex()) {
    planned.fork = fork_at(node);
    for (NodeBase* const member : planned.fork) planned_[member].is_in_fork = true;
    if (planned.fork.empty()) return;
    Shared<SequenceTracker>& tracker = node.sequence()->branch_order.tracker;
    if (!tracker) tracker = Shared(new SequenceTracker);
    planned.before_fork = planned.before_output;
    add_trackers(planned.before_output.all, {tracker});
    add_trackers(planned.before_output.nearest, {tracker});  // dead letters and late elements do not pass the fork
  }

  // Turns the ranks of a fork on or off. Another thread may be pushing an element, so the first node of the fork is
  // switched last, when the others are ready.
  static void plan_fork(NodeBase& node, PlannedNode& planned) PENSTOCK_REQUIRES(shape_mutex()) {
    if (node.sequence() != nullptr && !planned.is_in_fork) node.sequence()->branch_order.is_ranked = false;
    if (planned.fork.empty()) return;
    {
      const MutexLock lock(sequence_mutex());
      node.sequence()->branch_order.tracker->plan(planned.use, std::move(planned.before_fork));
    }
    const bool is_ranked = planned.use == SequenceUse::kResults;
    std::for_each(planned.fork.rbegin(), planned.fork.rend(), [is_ranked](NodeBase* member) {
      shape_mutex().assume_held();
      if (is_ranked) member->as_outlet()->downstreams().show_to_sequencer();
      member->sequence()->branch_order.is_ranked = is_ranked;
    });
  }

  // Takes the node through the second pass: it tells the node's trackers and sequencer their tasks, and notes in each
  // feeder what later sequencers need from it. The nodes after it have been visited.
  void apply(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
    PlannedNode& planned = planned_[&node];
    if (SequenceTracker* const tracker = tracker_of(node)) {
      const MutexLock lock(sequence_mutex());
      tracker->plan(planned.use, std::move(planned.before_queue));
    }
    plan_fork(node, planned);
    const bool has_sequencer = sequencer_of(node) != nullptr && plan_sequencer(node, planned);
    for (const GraphEdge& edge : planned.edges) {
      SequenceUse use = has_sequencer ? SequenceUse::kResults : planned.use;
      if (edge.has_dead_letters) use = std::min(use, SequenceUse::kDeadLetters);
      SequenceUse& before = planned_[&edge.from].use;
      before = std::max(before, use);
      if (planned.precedes_sequencer || sequencer_of(node) != nullptr) planned_[&edge.from].precedes_sequencer = true;
    }
  }

  // Gives the node's sequencer its inputs, and returns whether it is needed. That is so while several inputs are open.
  // It is also so if another join follows, because the barriers of ended inputs must then stay in order.
  bool plan_sequencer(NodeBase& node, const PlannedNode& planned) PENSTOCK_REQUIRES(shape_mutex()) {
    Sequencer& sequencer = *sequencer_of(node);
    const std::vector<NodeBase*> after = has_cycles_ ? walk({&node}, Direction::kDown) : std::vector<NodeBase*>();
    std::vector<Sequencer::InputPlan> inputs;
    std::size_t open = 0;
    for (const GraphEdge& edge : planned.edges) {
      if (!sequencer.has_ended(edge)) ++open;
      // This call turns off the feeder's direct call of the next node, which would bypass the sequencer.
      if (!edge.has_dead_letters) edge.from.as_outlet()->downstreams().show_to_sequencer();
      inputs.push_back({.edge = edge,
                        .upstream = planned_[&edge.from].before_output,
                        .orders_watermarks = !edge.has_dead_letters,
                        .is_in_cycle = std::ranges::find(after, &edge.from) != after.end(),
                        .has_own_queue = has_own_queue(edge, planned.edges)});
    }
    const bool is_needed = planned.joins_queues && (open > 1 || planned.use == SequenceUse::kResults);
    sequencer.plan(std::move(inputs), is_needed, !planned.precedes_sequencer);
    return is_needed;
  }

  // Whether the last queue before this edge feeds none of the node's other edges, which are in `all`.
  bool has_own_queue(const GraphEdge& edge, const std::vector<GraphEdge>& all) PENSTOCK_REQUIRES(shape_mutex()) {
    const NodeBase* const queue = planned_[&edge.from].last_queue;
    const SequenceTracker* const tracker =
        queue != nullptr && !planned_[&edge.from].is_in_fork ? tracker_of(*queue) : nullptr;
    return tracker != nullptr && std::ranges::none_of(all, [&](const GraphEdge& other) {
             const SequenceTrackers& before = planned_[&other.from].before_output.all;
             return &other != &edge && std::ranges::binary_search(before, tracker, {}, &Shared<SequenceTracker>::get);
           });
  }

  const std::vector<NodeBase*> nodes_;
  std::unordered_map<const NodeBase*, PlannedNode> planned_;
  bool has_cycles_ = false;
};

}  // namespace

void add_trackers(SequenceTrackers& list, const SequenceTrackers& more) {
  SequenceTrackers both;
  both.reserve(list.size() + more.size());
  constexpr auto kAddress = &Shared<SequenceTracker>::get;
  std::ranges::set_union(list, more, std::back_inserter(both), {}, kAddress, kAddress);
  list = std::move(both);
}

void plan_sequences(Graph& graph) { SequencePlanner(graph).plan(); }

// Most edges lead to a new node, which has one input and no output yet. Then the plan stays the same.
void replan_sequences_at(NodeBase& node) {
  if (!node.graph()->has_sequence_trackers()) return;
  if (sequencer_of(node) != nullptr || edges_into(node).size() > 1 || !neighbours_of(node, Direction::kDown).empty())
    plan_sequences(*node.graph());
}

NodeLives queues_before(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  if (!node.graph()->has_sequence_trackers()) return {};
  std::vector<NodeBase*> before = feeders_first(walk({&node}, Direction::kUp));
  std::erase_if(before, [&node](const NodeBase* each) {
    return each == &node || (tracker_of(*each) == nullptr && sequencer_of(*each) == nullptr);
  });
  return lives_of(before);
}

bool forks_before_sequencer(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  const std::vector<Upstreams*> branches = node.as_outlet()->downstreams().inlets();
  if (branches.size() < 2) return false;
  std::unordered_set<const NodeBase*> reached;
  for (Upstreams* const branch : branches) {
    for (const NodeBase* const later : walk_along({&branch->node()}, Direction::kDown, carries_elements)) {
      const Sequencer* const sequencer = sequencer_of(*later);
      // One walk returns each node once. So a node that is in `reached` already was also reached from an earlier
      // branch.
      if (sequencer != nullptr && sequencer->is_needed() && !reached.insert(later).second) return true;
    }
  }
  return false;
}

void run_in_sequence(NodeBase& from, Sequencer::Action action, Delivery& delivery) {
  UniqueLock lock(shape_mutex());
  const std::vector<Upstreams*> inlets = from.as_outlet()->downstreams().inlets();
  lock.unlock();
  Sequencer* const sequencer = inlets.empty() ? nullptr : sequencer_of(inlets.front()->node());
  if (sequencer != nullptr) {
    sequencer->take_action(from, *inlets.front(), std::move(action), delivery);
  } else {
    action(delivery);
  }
}

}  // namespace penstock::detail
