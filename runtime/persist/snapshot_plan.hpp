// The first step of persist(): it finds out what each node of a graph saves, under which name, and where barriers
// start. It refuses a graph that cannot be saved, for example because a node with a state has no name. All later steps
// work with the resulting SnapshotPlan. `subject` is the start of an error message, such as "persist('state.db')".
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "runtime/state/saves_call.hpp"

namespace penstock::detail {

// The facts about one node that snapshots need. A persisted graph cannot change, so its edges stay valid for the whole
// run.
struct NodePlan {
  // An edge into the node. A stream that is connected twice to the same inlet has one edge.
  struct Edge {
    NodeBase* from;
    std::size_t inlet;
    bool closes_cycle;
    // The label identifies the edge in a snapshot. As far as possible, it stays the same in later versions of the
    // program.
    std::string label = {};
  };

  // Returns whether each barrier reaches the node more than once. The snapshot must then record the elements that
  // arrive between its first and its last copy (node_snapshotter.hpp).
  bool has_several_inputs() const { return edges.size() + (is_root ? 1 : 0) > 1; }
  bool is_stored() const { return !name.empty(); }
  // Returns whether the node is a sink that must get no element while this copy lacks the lease, which is the right to
  // publish output (state/lease.hpp).
  bool is_fenced() const { return state.context.lease && !state.spec.checks_lease && is_last; }
  // Returns the quoted name for messages.
  std::string title() const;

  NodeBase* node;
  std::vector<Upstreams*> inlets = {};
  std::vector<Edge> edges = {};
  // Barriers start at the roots. These are the nodes without inputs, and one node of each cycle that they do not reach.
  bool is_root = false;
  // This has the types and settings that the node's saves() has declared.
  NodeState state = {};
  // This has the types of the recorded elements. A node with several inputs has one slot for each inlet here. It has
  // none if its elements are failures, which cannot be recorded.
  NodeState recorded = {};
  // The store knows the node by this name. It is empty if the node is not stored.
  std::string name = {};
  bool is_named_by_user = false;
  // The node has no downstream node.
  bool is_last = false;
};

// Gives each source its loop. Throws Error if persist() comes too late, or for the second time.
void prepare_nodes(const std::string& subject, const std::vector<NodePtr>& nodes);

class SavedCounts;

// The plans of all nodes of a graph. Making it calls saves() of each node for the first time, and changes no file.
struct SnapshotPlan {
  // Throws an Error that lists all nodes that cannot be saved. The loops must be paused.
  SnapshotPlan(const std::string& subject, const std::vector<NodePtr>& graph);

  // Each node comes after those that feed it, except through a cycle.
  std::vector<NodePlan> nodes;
  // These are the dashboard's counts of rows. They are null until the state is loaded.
  std::shared_ptr<SavedCounts> counts;
};

}  // namespace penstock::detail
