// Answers questions about the shape of a graph, such as whether an input is finite. Most functions collect the nodes
// before or after a given one, and combine the facts that these nodes declare.
#include "runtime/graph/topology/topology.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "penstock/detail/graph/source_control.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/source_node.hpp"
#include "runtime/graph/topology/timing_walk.hpp"
#include "runtime/graph/topology/walk.hpp"

namespace penstock::detail {
namespace {

// Returns the nodes `from` and all that can be reached from them without the `skipped` edges. The search does not go
// beyond a border node, unless it began there.
std::vector<NodeBase*> reached_from(const std::vector<NodeBase*>& from, Direction direction, Without skipped,
                                    IsBorder is_border = no_border) PENSTOCK_REQUIRES(shape_mutex()) {
  return walk_along(from, direction, [&](const GraphEdge& edge) {
    NodeBase& near = direction == Direction::kUp ? edge.inlet.node() : edge.from;
    return skipped.follows(edge) && (!is_border(near) || std::ranges::count(from, &near) > 0);
  });
}

std::vector<NodeBase*> borrowed(const std::vector<NodePtr>& nodes) {
  std::vector<NodeBase*> plain;
  plain.reserve(nodes.size());
  for (const NodePtr& node : nodes) plain.push_back(node.get());
  return plain;
}

// Returns owning pointers to those of the nodes that are not destroyed.
std::vector<NodePtr> pin_all(const std::vector<NodeBase*>& nodes) PENSTOCK_REQUIRES(shape_mutex()) {
  std::vector<NodePtr> pinned;
  for (const NodeBase* const node : nodes) {
    if (NodePtr alive = node->life()->pin()) pinned.push_back(std::move(alive));
  }
  return pinned;
}

InputFacts facts_of_input(const std::vector<NodeBase*>& nodes) PENSTOCK_REQUIRES(shape_mutex()) {
  InputFacts input;
  // An inlet is *open* here if no stream is connected to it, as in a dead-letter stream. No end of a source reaches it.
  bool has_open_inlet = false;
  for (NodeBase* const node : nodes) {
    const NodeFacts facts = node->facts();
    input.needs_whole_input = input.needs_whole_input || facts.needs_whole_input;
    input.has_total = input.has_total || (facts.needs_whole_input && facts.role == Role::kWindow);
    input.has_window = input.has_window || (facts.uses_event_time && facts.role == Role::kWindow);
    input.borrows_origins = input.borrows_origins || facts.borrows_origin;
    input.begins_again = input.begins_again || facts.begins_again;
    input.may_be_endless = input.may_be_endless || facts.may_be_endless;
    bool is_root = true;
    for (const Upstreams* const inlet : node->inlets()) {
      is_root = is_root && !inlet->is_fed();
      has_open_inlet = has_open_inlet || inlet->from().empty();
    }
    const SourceControl* const source = node->as_source();
    if (is_root) input.roots.push_back(node->life());
    if (is_root && source == nullptr) input.takes_emits = true;
    if (source != nullptr) input.sources.push_back(node->life());
    if (source != nullptr && !source->is_finite()) input.live_sources.push_back(node->life());
  }
  input.is_finite = !input.sources.empty() && input.live_sources.empty() && !input.takes_emits && !has_open_inlet;
  return input;
}

// Whether elements may leave the node after the call that has brought them. If `counts_workers` is false, the answer is
// for the same graph without scatter(), in which no element waits for a worker.
bool passes_later(NodeBase& node, bool counts_workers) {
  // A node that asks for a loop has the flag passes_later(). The nodes of distributed streams may lack that flag,
  // although their elements wait for workers. can_be_destroyed() only serves to recognize them: it is false for no
  // other nodes.
  if (counts_workers) return node.life()->passes_later() || !node.can_be_destroyed();
  // A queue of a distributed stream has a *tracker* if it keeps the order of its elements. The tracker numbers them, so
  // that a join gets them as if they had never waited (sequence_tracker.hpp). So such a queue does not count as a
  // delay. A queue whose elements may overtake each other always counts.
  const bool is_unordered = node.sequence() != nullptr && node.sequence()->has_unordered_queue;
  return is_unordered || (node.life()->passes_later() && tracker_of(node) == nullptr);
}

// Whether the node begins a stream of elements that were *set aside*, which are dead letters or late elements.
bool sets_aside(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  for (const Upstreams* const inlet : node.inlets()) {
    if (!inlet->dead_letters_of().empty()) return true;
  }
  return node.facts().emits_late;
}

}  // namespace

NodeLives lives_of(const std::vector<NodeBase*>& nodes) {
  NodeLives lives;
  lives.reserve(nodes.size());
  for (const NodeBase* const node : nodes) lives.push_back(node->life());
  return lives;
}

InputFacts input_of(NodeBase& node, Without skipped) {
  const MutexLock lock(shape_mutex());
  return facts_of_input(reached_from({&node}, Direction::kUp, skipped));
}

InputFacts input_of(Upstreams& inlet, Without skipped) {
  const MutexLock lock(shape_mutex());
  return facts_of_input(reached_from(feeders_of(inlet, skipped), Direction::kUp, skipped));
}

bool is_in_finite_job(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  const InputFacts input = facts_of_input(node.graph()->borrowed_nodes());
  return !input.sources.empty() && input.live_sources.empty() && !input.takes_emits;
}

OutputFacts output_of(NodeBase& node, Without skipped) {
  const MutexLock lock(shape_mutex());
  OutputFacts output;
  for (NodeBase* const each : reached_from({&node}, Direction::kDown, skipped)) {
    const NodeFacts facts = each->facts();
    const OutletBase* const outlet = each->as_outlet();
    output.needs_whole_input = output.needs_whole_input || facts.needs_whole_input;
    output.uses_event_time = output.uses_event_time || facts.uses_event_time;
    output.has_join = output.has_join || each->inlets().size() > 1;
    output.fills_table = output.fills_table || facts.replaces_rows;
    output.forgets_rows = output.forgets_rows || facts.forgets_rows;
    output.keeps_rows = output.keeps_rows || facts.keeps_rows;
    output.has_last_node = output.has_last_node || outlet == nullptr || outlet->downstreams().count() == 0;
  }
  return output;
}

bool only_feeds_tables(NodeBase& node) {
  const OutputFacts output = output_of(node, {.dead_letters = true, .tables = true});
  return output.fills_table && !output.has_last_node;
}

std::vector<NodePtr> nodes_before(NodeBase& node, Without skipped, IsBorder is_border) {
  const MutexLock lock(shape_mutex());
  return pin_all(reached_from({&node}, Direction::kUp, skipped, is_border));
}

std::vector<NodePtr> nodes_before(const std::vector<NodePtr>& nodes, Without skipped) {
  const MutexLock lock(shape_mutex());
  return pin_all(reached_from(borrowed(nodes), Direction::kUp, skipped));
}

std::vector<NodePtr> nodes_before(Upstreams& inlet, Without skipped, IsBorder is_border) {
  const MutexLock lock(shape_mutex());
  return pin_all(reached_from(feeders_of(inlet, skipped), Direction::kUp, skipped, is_border));
}

std::vector<NodePtr> nodes_after(NodeBase& node, Without skipped, IsBorder is_border) {
  const MutexLock lock(shape_mutex());
  return pin_all(reached_from({&node}, Direction::kDown, skipped, is_border));
}

std::vector<NodePtr> nodes_after(const std::vector<NodePtr>& nodes, Without skipped) {
  const MutexLock lock(shape_mutex());
  return pin_all(reached_from(borrowed(nodes), Direction::kDown, skipped));
}

std::vector<NodeBase*> borrow_nodes_after(const std::vector<NodeBase*>& nodes, Without skipped, IsBorder is_border) {
  return reached_from(nodes, Direction::kDown, skipped, is_border);
}

std::vector<NodePtr> connected_nodes(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  return pin_all(reached_from({&node}, Direction::kBoth, kOnlyStreams));
}

std::vector<NodePtr> nodes_beside(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> after = walk({&node}, Direction::kDown);
  const std::vector<NodeBase*> before = walk({&node}, Direction::kUp);
  std::unordered_set<const NodeBase*> in_line(after.begin(), after.end());
  in_line.insert(before.begin(), before.end());
  std::vector<NodeBase*> beside = walk(after, Direction::kUp);
  std::erase_if(beside, [&](const NodeBase* each) { return in_line.contains(each); });
  return pin_all(beside);
}

std::vector<NodePtr> chain_before(NodeBase& node) {
  const MutexLock lock(shape_mutex());
  // The chain follows an edge only if it is the single stream into the node's first inlet. A second inlet ends the
  // chain, unless it is the table of an earlier node.
  const auto is_only_input = [&node](const GraphEdge& edge) {
    shape_mutex().assume_held();
    NodeBase& to = edge.inlet.node();
    const std::vector<Upstreams*> inlets = to.inlets();
    const bool has_one_inlet = inlets.size() == 1 || (&to != &node && to.facts().has_table);
    return carries_elements(edge) && has_one_inlet && &edge.inlet == inlets.front() &&
           feeders_of(edge.inlet, kOnlyStreams).size() == 1;
  };
  const std::vector<NodeBase*> chain = walk_along({&node}, Direction::kUp, is_only_input);
  return pin_all({chain.begin() + 1, chain.end()});
}

std::string nearest_name_before(Upstreams& inlet) {
  const MutexLock lock(shape_mutex());
  std::vector<NodeBase*> feeders = TimingWalk::feeders_of(inlet);
  while (feeders.size() == 1) {
    NodeBase& node = *feeders.front();
    if (node.life()->is_named()) return node.name();
    const std::vector<Upstreams*> inlets = node.inlets();
    if (inlets.size() != 1) break;
    feeders = TimingWalk::feeders_of(*inlets.front());
  }
  return "";
}

bool is_fed_by_one_source(NodeBase& join, bool counts_workers) {
  const auto inlets = join.inlets();
  const auto is_fed = [](const Upstreams* inlet) PENSTOCK_REQUIRES(shape_mutex()) { return inlet->is_fed(); };
  if (!std::all_of(inlets.begin(), inlets.end(), is_fed)) return false;
  std::size_t sources = 0;
  for (NodeBase* const node : walk({&join}, Direction::kUp)) {
    if (is_source(*node) && ++sources > 1) return false;
    if (passes_later(*node, counts_workers) && node != &join && !node->inlets().empty()) return false;
  }
  return sources == 1;
}

std::unordered_set<const NodeBase*> nodes_aside(const std::vector<NodeBase*>& all) {
  // Begin with all nodes after a stream of dead letters or late elements.
  std::vector<NodeBase*> first;
  for (NodeBase* const node : all) {
    if (sets_aside(*node)) first.push_back(node);
  }
  if (first.empty()) return {};
  const std::vector<NodeBase*> after = walk(first, Direction::kDown);
  std::unordered_set<const NodeBase*> aside(after.begin(), after.end());
  // Then take out the nodes that ordinary elements reach too, because a program may repair the elements that were set
  // aside and merge them into the ordinary stream. The search for ordinary elements begins at the nodes outside of
  // `aside`. If the merge is at the source, there are no such nodes, so it begins at the sources.
  std::vector<NodeBase*> others;
  std::ranges::copy_if(all, std::back_inserter(others), [&](NodeBase* node) { return !aside.contains(node); });
  // Despite its name, this only means that sets_aside() is false. So the search below follows no elements that are set
  // aside.
  const auto has_results = [](NodeBase& node) {
    shape_mutex().assume_held();
    return !sets_aside(node);
  };
  if (others.empty())
    std::ranges::copy_if(all, std::back_inserter(others),
                         [&](NodeBase* node) { return is_source(*node) && has_results(*node); });
  for (const NodeBase* const node : walk(others, Direction::kDown, has_results)) aside.erase(node);
  return aside;
}

}  // namespace penstock::detail
