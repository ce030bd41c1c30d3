// Decides from the shape of a graph which nodes need a Sequencer, and which queues must number their elements for it. A
// sequencer gives a join its input in the order of a local graph, although some elements wait for workers.
//
// A node needs one if its inputs come from different queues, or only some of them from a queue. Inputs that come from
// one queue are in order already, so a chain and the local nodes after its gather() pay nothing.
#pragma once

#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/probe.hpp"
#include "runtime/graph/sequence/sequence_tracker.hpp"
#include "runtime/graph/sequence/sequencer.hpp"

namespace penstock::detail {

// Creates the sequencers that the graph needs. It also tells each *tracker*, which numbers the elements of one queue
// (sequence_tracker.hpp), which queues come before it and whether any sequencer needs its numbers.
void plan_sequences(Graph& graph) PENSTOCK_REQUIRES(shape_mutex());
// Plans again if that is necessary. Call it after an edge that leads to this node was added or removed.
void replan_sequences_at(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

// Returns the nodes before this one that have a tracker or a sequencer, each after those that feed it.
NodeLives queues_before(NodeBase& node);

// Whether two branches of this node meet at a join that puts their elements in order.
bool forks_before_sequencer(NodeBase& node);

// Calls the action in the turn that an element would have if `from` pushed it now. If the node after `from` has a
// sequencer, the action may wait there. Otherwise it runs immediately.
void run_in_sequence(NodeBase& from, Sequencer::Action action, Delivery& delivery);

// Adds those trackers that the list lacks. Both lists are sorted by address.
void add_trackers(SequenceTrackers& list, const SequenceTrackers& more);

}  // namespace penstock::detail
