// Decides for each source whether it reads only the share of its shard or its whole input. It refuses a graph in which
// several shards would repeat results, or write the same file.
#include "runtime/persist/copies/shards.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/persist/copies/exchanges.hpp"

namespace penstock::detail {
namespace {

std::string text_of_shard(std::size_t index, std::size_t count) {
  return "shard " + std::to_string(index) + " of " + std::to_string(count);
}

// Whether the program has given this source a fixed shard, with the option .shard.
bool has_own_shard(const NodePlan& plan) { return plan.state.spec.own_shard && plan.state.spec.own_shard->count > 1; }

// Finds the nodes whose elements become output, and those that fill tables. Shards can divide the former, but each
// shard needs a table whole. Dead letters do not count.
class SourceRoles {
 public:
  explicit SourceRoles(const SnapshotPlan& graph_plan) {
    for (const NodePlan& plan : graph_plan.nodes) {
      if (plan.is_last) feed_output_.merge(feeders_of(*plan.node, 0));
      if (!plan.node->facts().has_table) continue;
      const Nodes elements = feeders_of(*plan.node, 0);
      Nodes rows = feeders_of(*plan.node, 1);
      // If one source feeds both sides, each shard makes the rows for its own keys.
      std::erase_if(rows, [&](const NodeBase* node) { return elements.contains(node); });
      feed_table_.merge(rows);
    }
  }

  bool feeds_output(const NodePlan& plan) const { return feed_output_.contains(plan.node); }
  bool feeds_table(const NodePlan& plan) const { return feed_table_.contains(plan.node); }

 private:
  using Nodes = std::set<const NodeBase*>;

  // Returns the nodes before `last`, or before its table if `input` is 1. Other tables and dead letters do not count.
  static Nodes feeders_of(NodeBase& last, std::size_t input) {
    constexpr Without kSkipped{.dead_letters = true, .side_inputs = true};
    const auto handles_failures = [](NodeBase& node) {
      return std::ranges::any_of(node.inlets(), [](Upstreams* inlet) { return takes_failures(*inlet); });
    };
    Nodes found;
    // The sink of a dead-letter stream makes no output in this sense.
    if (input == 0 && last.inlets().size() == 1 && handles_failures(last)) return found;
    for (const NodePtr& node : input == 0 ? nodes_before(last, kSkipped, handles_failures)
                                          : nodes_before(*last.inlets()[1], kSkipped, handles_failures)) {
      if (node.get() != &last) found.insert(node.get());
    }
    return found;
  }

  Nodes feed_output_;
  Nodes feed_table_;
};

// Returns the fixed shard of the sources, if any has one. Throws Error if they contradict each other or `shards`.
std::optional<Shard> shard_of_sources(const std::string& subject, const SnapshotPlan& graph_plan, std::size_t shards) {
  std::optional<Shard> found;
  for (const NodePlan& plan : graph_plan.nodes) {
    if (!has_own_shard(plan)) continue;
    const Shard own = *plan.state.spec.own_shard;
    own.check(subject.c_str());
    const std::string start = subject + ": " + plan.title() + " reads " + text_of_shard(own.index, own.count);
    if (found && (found->index != own.index || found->count != own.count))
      throw Error(start + ", but another source reads " + text_of_shard(found->index, found->count) +
                  ". Give both the same");
    if (shards > 1 && own.count != shards)
      throw Error(start + ", but .shards is " + std::to_string(shards) + ". Remove one of the two options");
    found = own;
  }
  return found;
}

// Marks the sources that read the shard of the graph. Returns a line for each problem.
std::string mark_divided_sources(SnapshotPlan& graph_plan, const std::vector<std::string>& undivided) {
  const SourceRoles roles(graph_plan);
  std::set<std::string> unknown(undivided.begin(), undivided.end());
  std::string problems;
  for (NodePlan& plan : graph_plan.nodes) {
    if (!plan.is_root || has_own_shard(plan)) continue;
    const std::string name = plan.is_named_by_user ? plan.name : plan.node->name();
    unknown.erase(name);
    // Each shard reads the whole source if the user has asked for that, or if it only fills tables.
    if (std::ranges::count(undivided, name) > 0 || (roles.feeds_table(plan) && !roles.feeds_output(plan))) continue;
    const std::string way_out = ". If each shard should read all of it, add {.undivided = {\"" + name + "\"}}";
    // Each source that can read a share has set own_shard, even if the user has given it no option .shard.
    if (!plan.state.spec.own_shard) {
      problems +=
          "\n" + plan.title() + " cannot read a share of its input, so each shard would repeat its results" + way_out;
    } else if (roles.feeds_table(plan)) {
      problems += "\n" + plan.title() +
                  " feeds a table, which each shard needs whole, and also other nodes. Use two sources" + way_out;
    } else {
      plan.state.context.takes_shard = true;
    }
  }
  for (const std::string& name : unknown)
    problems += "\n.undivided has '" + name + "', but no source without .shard has this name";
  return problems;
}

// A node that drops by the clock promises a distance between its results, as throttle() and debounce() do. Several
// shards cannot keep that promise.
bool drops_by_the_clock(const NodePlan& plan) {
  const NodeFacts facts = plan.node->facts();
  return facts.role == Role::kBuffer && facts.filters && plan.state.clock_offset.has_value();
}

// Gives a KeySample to each node whose keys must be in only one shard. The shards compare these samples, to warn if one
// key is in two of them. Two kinds of node get none. The first has an input that is read whole, so all shards rightly
// have its keys. The second has no key, and joins streams from the same sources. That is correct, because all branches
// of an element stay in its shard.
void choose_compared_nodes(SnapshotPlan& graph_plan) {
  using Sources = std::set<const NodeBase*>;
  // This map has the divided sources that feed each node.
  std::map<const NodeBase*, Sources> divided;
  for (const NodePlan& plan : graph_plan.nodes) {
    if (!plan.state.context.takes_shard && !has_own_shard(plan)) continue;
    for (const NodePtr& node : nodes_after(*plan.node, {})) divided[node.get()].insert(plan.node);
  }
  for (NodePlan& plan : graph_plan.nodes) {
    std::vector<Sources> inputs(plan.inlets.size());
    for (const NodePlan::Edge& edge : plan.edges)
      inputs[edge.inlet].insert(divided[edge.from].begin(), divided[edge.from].end());
    // No divided source feeds one of the inputs, so this is the first kind of node. The second kind is skipped below.
    if (inputs.empty() || std::ranges::count(inputs, Sources()) > 0) continue;
    const bool has_no_key = (plan.state.spec.has_no_key || drops_by_the_clock(plan)) &&
                            std::ranges::none_of(plan.state.slots, &StateSlot::is_key);
    if (has_no_key && inputs.size() > 1 && std::ranges::count(inputs, inputs.front()) == std::ssize(inputs)) continue;
    plan.state.key_sample = std::make_shared<KeySample>(KeySample{plan.name, {}, has_no_key});
  }
}

// Returns a line for each file that all shards would write, because equal copies have equal paths.
std::string outputs_of_all_shards(const SnapshotPlan& graph_plan) {
  std::string problems;
  for (const NodePlan& plan : graph_plan.nodes) {
    for (const FileUse& file : plan.state.spec.files) {
      if (std::error_code unknown; !file.is_output || !plan.state.spec.local_files.empty() ||
                                   !std::filesystem::is_regular_file(file.path, unknown))
        continue;
      problems += "\nAll shards would write to '" + file.path +
                  "'. Use a rolled output or a table, or give each instance its own .shard and its own file";
    }
  }
  return problems;
}

// Returns a line for each table() that would have only a part of its rows, or would repeat them in each shard.
std::string divided_tables(const SnapshotPlan& graph_plan) {
  std::string problems;
  for (const NodePlan& plan : graph_plan.nodes) {
    if (plan.node->facts().keeps_rows && !plan.state.context.is_only_in_first_shard) {
      problems +=
          "\n" + plan.title() +
          " is a table, whose joins and groups need all rows in one shard. Put exchange() without a key before it";
    }
  }
  return problems;
}

}  // namespace

std::optional<Shard> divide_sources(const std::string& subject, SnapshotPlan& graph_plan, const PersistOptions& options,
                                    bool is_on_server) {
  const std::size_t shards = options.shards.at_least(1, subject + ": shards");
  // A shard is fixed if the options of the sources name it. Otherwise the copy takes any free one from PostgreSQL.
  const std::optional<Shard> fixed = shard_of_sources(subject, graph_plan, shards);
  if (!fixed && shards == 1) return Shard();
  if (!fixed && !is_on_server) {
    throw Error(subject +
                ": the option shards needs a state in PostgreSQL. With state files, give the source of each instance "
                "{.shard = {index, count}}");
  }
  std::string problems =
      mark_divided_sources(graph_plan, options.undivided) + (fixed ? "" : outputs_of_all_shards(graph_plan));
  if (problems.empty()) problems = plan_exchanges(graph_plan, fixed ? std::size_t{fixed->count} : shards, is_on_server);
  if (problems.empty()) problems = divided_tables(graph_plan);
  if (!problems.empty()) throw Error(subject + ": the graph cannot be divided into shards." + problems);
  if (is_on_server) choose_compared_nodes(graph_plan);
  return fixed;
}

std::string problems_with_more_shards(SnapshotPlan graph_plan, const PersistOptions& options) {
  // A graph that already runs in several shards has passed these checks.
  if (graph_plan.nodes.front().state.context.shard.count > 1) return "";
  const std::string problems = mark_divided_sources(graph_plan, options.undivided);
  std::vector<NodePlan*> exchanges;
  return problems.empty() ? find_exchanges(graph_plan, exchanges, false) : problems;
}

std::set<const NodeBase*> sources_of_whole_tables(const SnapshotPlan& graph_plan) {
  const SourceRoles roles(graph_plan);
  std::set<const NodeBase*> sources;
  for (const NodePlan& plan : graph_plan.nodes) {
    if (plan.is_root && !has_own_shard(plan) && roles.feeds_table(plan) && !roles.feeds_output(plan))
      sources.insert(plan.node);
  }
  return sources;
}

void check_same_shard(const std::string& subject, const Shard& shard, const StoredState& stored) {
  if (stored.number == 0) return;
  if (shard.count != stored.shard.count)
    throw Error(subject + ": " +
                steps_to_reshard(stored.shard.count, shard.count,
                                 "move the states to PostgreSQL, where `penstock state reshard` changes it"));
  if (shard.index == stored.shard.index) return;
  throw Error(subject + ": the program reads " + text_of_shard(shard.index, shard.count) +
              ", but the file is the state of " + text_of_shard(stored.shard.index, shard.count) +
              ". Give each shard its own state file");
}

}  // namespace penstock::detail
