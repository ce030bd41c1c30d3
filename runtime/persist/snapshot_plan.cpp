// Prepares a graph for snapshots: it sorts the nodes, chooses where barriers start, asks each node what it saves, and
// gives it the name under which it is stored.
#include "runtime/persist/snapshot_plan.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>

#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/sources/coroutine_source.hpp"
#include "penstock/error.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/persist/file_consumers.hpp"

namespace penstock::detail {
namespace {

// Gives the index of each node in a vector of plans.
using PlanOf = std::unordered_map<const NodeBase*, std::size_t>;

PlanOf indices_of(const std::vector<NodePlan>& plans) {
  PlanOf index;
  for (const NodePlan& plan : plans) index.emplace(plan.node, index.size());
  return index;
}

NodePlan plan_with_edges(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  NodePlan plan{&node, node.inlets()};
  auto* const outlet = node.as_outlet();
  plan.is_last = outlet == nullptr || outlet->downstreams().count() == 0;
  for (const GraphEdge& edge : edges_into(node)) {
    const auto inlet = static_cast<std::size_t>(std::ranges::find(plan.inlets, &edge.inlet) - plan.inlets.begin());
    const auto is_same = [&](const NodePlan::Edge& known) { return known.from == &edge.from && known.inlet == inlet; };
    if (std::ranges::none_of(plan.edges, is_same)) plan.edges.push_back({&edge.from, inlet, !closes_no_cycle(edge)});
  }
  return plan;
}

// Sorts the nodes so that each comes after those that feed it. Edges that close a cycle do not count.
std::vector<NodePlan> upstream_first(std::vector<NodePlan> plans) {
  const PlanOf index = indices_of(plans);
  // For each node, `unplaced` counts its inputs that are not sorted yet, and `fed` lists the nodes that it feeds.
  std::vector<std::size_t> unplaced(plans.size());
  std::vector<std::vector<std::size_t>> fed(plans.size());
  std::set<std::size_t> ready;
  for (std::size_t i = 0; i < plans.size(); ++i) {
    for (const NodePlan::Edge& edge : plans[i].edges) {
      if (edge.closes_cycle) continue;
      ++unplaced[i];
      fed[index.at(edge.from)].push_back(i);
    }
    if (unplaced[i] == 0) ready.insert(i);
  }
  std::vector<NodePlan> sorted;
  while (!ready.empty()) {
    const std::size_t next = ready.extract(ready.begin()).value();
    sorted.push_back(std::move(plans[next]));
    for (const std::size_t after : fed[next]) {
      if (--unplaced[after] == 0) ready.insert(after);
    }
  }
  return sorted;
}

// Barriers start at the nodes without an input. A cycle that none of them reaches gets a root of its own.
void choose_roots(std::vector<NodePlan>& plans) {
  const PlanOf index = indices_of(plans);
  std::vector<bool> is_reached(plans.size());
  const auto is_known = [&](NodeBase& node) -> bool { return is_reached[index.at(&node)]; };
  // The first round takes only nodes without inputs, and the second takes any node that is still not reached.
  for (const bool takes_any : {false, true}) {
    for (std::size_t root = 0; root < plans.size(); ++root) {
      if (is_reached[root] || (!takes_any && !plans[root].edges.empty())) continue;
      plans[root].is_root = true;
      for (const NodePtr& node : nodes_after(*plans[root].node, {}, is_known)) is_reached[index.at(node.get())] = true;
    }
  }
}

// Calls `declare` in the mode that only learns the types and settings of a state, and notes these in `state`.
template <class Declare>
void describe_with(NodeBase& node, NodeState& state, Declare declare) {
  state.context.node = &node;
  NodeChanges ignored;
  SavesCall call{.mode = SavesCall::Mode::kDescribe, .state = state, .changes = &ignored, .out = &ignored.state};
  SavedState saved(call);
  declare(saved);
  state.has_content =
      !ignored.state.bytes.empty() || call.next_rows > 0 || !std::ranges::all_of(state.slots, &StateSlot::is_setting);
}

// Learns what the node saves, and the types of the elements that may have to be recorded for it.
void describe_node(NodePlan& plan) {
  try {
    describe_with(*plan.node, plan.state, [&](SavedState& saved) { plan.node->saves(saved); });
  } catch (const UndeclaredState&) {
    plan.state.is_declared = false;
  }
  // A snapshot records the elements that are in flight to a node with several inputs. Failures cannot be recorded.
  if (!plan.has_several_inputs() || plan.state.spec.is_rebuilt) return;
  if (std::ranges::any_of(plan.inlets, [](Upstreams* inlet) { return takes_failures(*inlet); })) return;
  describe_with(*plan.node, plan.recorded, [&](SavedState& saved) {
    for (Upstreams* const inlet : plan.inlets) {
      const auto type = [inlet] {
        const MutexLock lock(shape_mutex());
        return inlet->recorded_type();
      }();
      saved.declare(type != nullptr ? type() : StoredType{&typeid(void)}, inlet);
    }
  });
  std::erase_if(plan.recorded.slots, [](const StateSlot& slot) { return slot.is_setting; });
}

// Returns the name that the user has given to the node, or to a following node whose name also stands for this one.
std::optional<std::string> users_name_of(NodeBase& node) {
  if (node.life()->is_named()) return node.name();
  for (const NodePtr& next : downstreams_of(node)) {
    if (next->life()->names_upstream() && next->life()->is_named()) return next->name();
  }
  return std::nullopt;
}

// Returns "x" for the first x, and "x (2)" for the second.
std::string made_unique(const std::string& text, std::map<std::string, int>& counts) {
  const int count = ++counts[text];
  return count == 1 ? text : text + " (" + std::to_string(count) + ")";
}

// Sets the names of the stored nodes and the labels of the edges. Returns a line for each node that lacks a name.
std::string give_names(std::vector<NodePlan>& plans) {
  const PlanOf index = indices_of(plans);
  // Each node has its own name here, or else that of a node before it.
  std::vector<std::string> nearest(plans.size());
  std::map<std::string, int> own_names;
  std::string unnamed;
  for (std::size_t i = 0; i < plans.size(); ++i) {
    NodePlan& plan = plans[i];
    const auto feeder = std::ranges::find(plan.edges, false, &NodePlan::Edge::closes_cycle);
    const std::string before = feeder != plan.edges.end() ? nearest[index.at(feeder->from)] : "";
    const std::string given = users_name_of(*plan.node).value_or("");
    nearest[i] = given.empty() ? before : given;
    if (!plan.state.has_state && plan.recorded.slots.empty()) continue;
    // A stored node takes the first of these names: the shared_name of a node that users cannot name, the user's name,
    // or one that is made up, such as "x after orders", if the node allows that.
    plan.is_named_by_user = plan.state.spec.shared_name.empty() && !given.empty() && !plan.state.spec.saves_overtaken;
    if (!plan.state.spec.shared_name.empty() || plan.is_named_by_user) {
      plan.name = plan.is_named_by_user ? given : plan.state.spec.shared_name;
    } else if (plan.state.spec.needs_no_name && plan.recorded.slots.empty()) {
      const std::string own = plan.state.spec.saves_overtaken ? plan.node->kind() : plan.node->name();
      plan.name = made_unique(own + (before.empty() ? "" : " after " + before), own_names);
    } else {
      unnamed += "\n  " + plan.node->name();
      if (feeder != plan.edges.end()) unnamed += ", after '" + feeder->from->name() + "'";
    }
  }
  // The label of an edge is its inlet and the nearest name before it, so it survives new nodes without names.
  for (NodePlan& plan : plans) {
    std::map<std::string, int> labels;
    for (NodePlan::Edge& edge : plan.edges)
      edge.label = made_unique(std::to_string(edge.inlet) + " " + nearest[index.at(edge.from)], labels);
  }
  return unnamed;
}

// Returns why the node cannot be saved, as the end of a sentence that begins with its name, or an empty text.
std::string problem_of(const NodePlan& plan) {
  if (!plan.state.is_declared)
    return "is a custom node that does not say what it saves. Give it a function saves(), which may be empty: see "
           "saved_state.hpp";
  const ErrorPolicy::Retry retry = plan.node->retry();
  if (plan.inlets.size() > 1 && std::max(retry.pause, retry.longest_outage_pause) > Duration::zero())
    return "has several inputs, so it cannot retry after a pause. Remove the pause";
  return plan.state.spec.refusal.empty() ? plan.recorded.spec.refusal : plan.state.spec.refusal;
}

}  // namespace

std::string NodePlan::title() const { return "'" + (is_stored() ? name : node->name()) + "'"; }

void prepare_nodes(const std::string& subject, const std::vector<NodePtr>& nodes) {
  for (const NodePtr& node : nodes) {
    if (node->snapshotter() != nullptr)
      throw Error(subject + ": the graph is persisted already. One call covers all of its nodes");
    if (node->life()->is_half_loaded())
      throw Error(subject + ": an earlier call has failed while it loaded '" + node->name() +
                  "'. Build the graph again");
    const auto* const source = node->as_source();
    if (node->life()->closed() || (source != nullptr && source->is_running()))
      throw Error(subject + ": '" + node->name() + "' has started already. Call persist() before start()");
    if (dynamic_cast<CoroutineNode*>(node.get()) != nullptr) node->need_loop({});
  }
}

SnapshotPlan::SnapshotPlan(const std::string& subject, const std::vector<NodePtr>& graph) {
  {
    const MutexLock lock(shape_mutex());
    for (const NodePtr& node : graph) nodes.push_back(plan_with_edges(*node));
  }
  nodes = upstream_first(std::move(nodes));
  choose_roots(nodes);
  std::ranges::for_each(nodes, describe_node);
  examine_file_consumers(nodes);

  std::string problems;
  if (const std::string unnamed = give_names(nodes); !unnamed.empty())
    problems = "\nThe state file knows nodes by their names. Add .named(\"...\") to each of these:" + unnamed;
  std::map<std::string, const NodePlan*> by_name;
  for (const NodePlan& plan : nodes) {
    if (const std::string problem = problem_of(plan); !problem.empty()) problems += "\n" + plan.title() + " " + problem;
    if (!plan.is_stored()) continue;
    const auto [first, is_new] = by_name.emplace(plan.name, &plan);
    if (!is_new && (plan.state.spec.shared_name.empty() || first->second->state.spec.shared_name.empty()))
      problems += "\nSeveral nodes have the name " + plan.title() + ". Give each its own";
  }
  if (!problems.empty()) throw Error(subject + ": the graph cannot be saved." + problems);
}

}  // namespace penstock::detail
