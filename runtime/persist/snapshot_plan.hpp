// Finds out what each node of a graph saves, under which name, and where cuts start.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "runtime/state/saves_call.hpp"

namespace penstock::detail {

struct NodePlan {
  struct Edge {
    NodeBase* from;
    std::size_t inlet;
    bool closes_cycle;
    std::string label = {};  // stays the same in later versions of the program, as far as possible
  };

  // Whether a cut comes more than once, so that elements have to be recorded.
  bool has_several_inputs() const { return edges.size() + (is_root ? 1 : 0) > 1; }
  bool is_stored() const { return !name.empty(); }
  // Whether it is a sink that must get no element while the lease is not held.
  bool is_fenced() const { return state.context.lease && !state.spec.checks_lease && is_last; }
  // For messages.
  std::string title() const;

  NodeBase* node;
  std::vector<Upstreams*> inlets = {};
  std::vector<Edge> edges = {};
  bool is_root = false;  // cuts start here
  NodeState state = {};
  // One slot for each inlet of a meeting. It has none if its elements are failures, which cannot be recorded.
  NodeState recorded = {};
  std::string name = {};  // in the file
  bool is_named_by_user = false;
  bool is_last = false;  // it has no downstream node
};

// Gives each source its loop. Throws Error if persist() comes too late, or for the second time.
void prepare_nodes(const std::string& subject, const std::vector<NodePtr>& nodes);

class SavedCounts;

struct SnapshotPlan {
  // Throws Error with all nodes that cannot be saved. The loops must be paused.
  SnapshotPlan(const std::string& subject, const std::vector<NodePtr>& graph);

  std::vector<NodePlan> nodes;          // each node comes after those that feed it, except through a cycle
  std::shared_ptr<SavedCounts> counts;  // null until the state is loaded
};

}  // namespace penstock::detail
