// Makes the graph that the dashboard draws. It hides the helper nodes that the library has added (inner nodes), and
// gives their figures, errors and edges to the nodes that the user wrote.
#include "scheduler/monitor/user_graph.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace penstock::scheduler {
namespace {

// A visible node keeps this many of the newest errors.
constexpr std::size_t kMostMergedErrors = 10;

void add_errors(StreamNode& to, const std::vector<NodeError>& errors) {
  to.figures.errors.insert(to.figures.errors.end(), errors.begin(), errors.end());
  std::ranges::stable_sort(to.figures.errors, {}, &NodeError::at);
  if (to.figures.errors.size() > kMostMergedErrors)
    to.figures.errors.erase(to.figures.errors.begin(), to.figures.errors.end() - kMostMergedErrors);
}

// Returns whether the error names this node. The text of a task's exception has "(FUNCTION, WORKER, attempt N)".
bool was_raised_in(const StreamNode& node, const NodeError& error) {
  return error.text.find("(" + node.name + ", ") != std::string::npos;
}

// An inner gather() has the final errors of all functions on workers before it, which end with `last`. This gives each
// error to the function that has raised it. Workers have counted these exceptions already. The other failures are added
// to `last`.
void blame_functions(StreamSnapshot& stream, StreamNode& last, const StreamNode& gather) {
  std::uint64_t unexplained = gather.figures.failed;
  std::vector<NodeError> others = gather.figures.errors;
  std::set<std::uint64_t> seen;
  // Walk upstream through the functions on workers. `seen` guards against a cycle.
  for (StreamNode* node = &last; node->on_workers && seen.insert(node->id).second;) {
    const auto own =
        std::ranges::stable_partition(others, [&](const NodeError& error) { return !was_raised_in(*node, error); });
    add_errors(*node, {own.begin(), own.end()});
    others.erase(own.begin(), own.end());
    unexplained -= std::min(unexplained, node->figures.failed);
    const auto edge = std::ranges::find(stream.edges, node->id, &EdgeReport::to);
    if (edge == stream.edges.end()) break;
    node = &*std::ranges::find(stream.nodes, edge->from, &StreamNode::id);
  }
  if (unexplained == 0 || others.empty()) return;
  last.figures.failed += unexplained;
  add_errors(last, others);
}

// Adds the figures of the inner node `part` to its visible node `whole`.
void absorb(StreamSnapshot& stream, StreamNode& whole, const StreamNode& part) {
  whole.rows += part.rows;
  whole.held += part.held;
  whole.ready += part.ready;
  whole.tasks += part.tasks;
  if (part.role == "sink") whole.rate += part.rate;
  // A node in the client shows the load on workers separately, in `worker_busy`. Its own `busy` is a share of one
  // thread.
  if (part.on_workers) {
    (whole.on_workers ? whole.busy : whole.worker_busy) += part.busy;
  } else if (!whole.on_workers) {
    whole.busy = std::min(whole.busy + part.busy, 1.0);
  }
  if (part.figures.failed == 0) return;
  if (part.kind == "gather") return blame_functions(stream, whole, part);
  whole.figures.failed += part.figures.failed;
  add_errors(whole, part.figures.errors);
}

}  // namespace

std::uint64_t shown_id(const StreamSnapshot& stream, std::uint64_t node) {
  const auto part = std::ranges::find(stream.nodes, node, &StreamNode::id);
  if (part == stream.nodes.end() || part->part_of == 0) return node;
  const auto whole = std::ranges::find(stream.nodes, part->part_of, &StreamNode::id);
  return whole != stream.nodes.end() && whole->part_of == 0 ? whole->id : node;
}

StreamSnapshot user_graph_of(const StreamSnapshot& stream) {
  // `shown` maps the id of each node to that of its visible node.
  std::map<std::uint64_t, std::uint64_t> shown;
  for (const StreamNode& node : stream.nodes)
    shown.emplace(node.id, node.part_of == 0 ? node.id : shown_id(stream, node.id));
  const auto is_inner = [&](const StreamNode& node) { return shown.at(node.id) != node.id; };

  StreamSnapshot merged = stream;
  merged.verdict.node = shown_id(stream, stream.verdict.node);
  std::erase_if(merged.nodes, is_inner);
  for (StreamNode& node : merged.nodes) {
    node.part_of = 0;
    if (!node.title.empty()) node.name = node.title;
  }
  // Move each edge to the visible nodes. Edges within one visible node vanish, and two nodes keep only one edge for
  // errors.
  merged.edges.clear();
  std::set<std::pair<std::uint64_t, std::uint64_t>> with_errors;
  for (EdgeReport edge : stream.edges) {
    if (!shown.contains(edge.from) || !shown.contains(edge.to)) continue;
    const bool is_loop = edge.from == edge.to;
    edge.from = shown.at(edge.from);
    edge.to = shown.at(edge.to);
    if (edge.from == edge.to && !is_loop) continue;
    if (!edge.errors || with_errors.emplace(edge.from, edge.to).second) merged.edges.push_back(edge);
  }
  for (const StreamNode& node : stream.nodes) {
    if (is_inner(node)) absorb(merged, *std::ranges::find(merged.nodes, shown.at(node.id), &StreamNode::id), node);
  }
  return merged;
}

}  // namespace penstock::scheduler
