// Counts, for the reports of a distributed stream, how many elements its filters have dropped, and how many still wait
// between scatter() and gather(). Reports call the elements *rows*.
#include "client/streams/remote_rows.hpp"

#include <algorithm>
#include <unordered_map>
#include <vector>

#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// Returns the largest number of rows that have yet to leave one of the gathers after the scatter. Returns nothing unless
// each branch consists of maps and a watched gather.
std::optional<std::int64_t> rows_after(const NodeBase& scatter, std::int64_t entered) PENSTOCK_REQUIRES(shape_mutex()) {
  const auto as_map = [](NodeBase& node) { return dynamic_cast<RemoteMapNode*>(&node); };
  const auto ends_branch = [&](NodeBase& node) { return as_map(node) == nullptr; };
  // The walk notes how many rows go into each node: those that have entered the scatter, except those that workers have
  // filtered out in blocks. A gather still waits for the ones that it has not emitted, filtered out or failed.
  std::unordered_map<const NodeBase*, std::int64_t> rows_into;
  std::int64_t most = 0;
  for (NodeBase* const node : borrow_nodes_after({const_cast<NodeBase*>(&scatter)}, kOnlyStreams, ends_branch)) {
    if (RemoteMapNode* const map = as_map(*node); map != nullptr || node == &scatter) {
      const std::int64_t passed = map != nullptr ? rows_into[node] - map->filtered_in_blocks().count() : entered;
      const std::vector<Upstreams*> branches = inlets_after(*node);
      if (branches.empty()) return std::nullopt;
      for (Upstreams* const branch : branches) rows_into[&branch->node()] = passed;
      continue;
    }
    auto* const gather = dynamic_cast<Gather*>(node);
    // A gather is *watched* if it has a meter, which counts its rows.
    if (gather == nullptr || gather->meter() == nullptr) return std::nullopt;
    if (gather->is_unneeded()) continue;
    const NodeFigures left = gather->meter()->figures();
    most = std::max(most, rows_into[node] - gather->filtered_rows() - gather->repeated_errors() -
                              static_cast<std::int64_t>(left.emitted + left.failed));
  }
  return most;
}

}  // namespace

void FilteredRows::report(NodeReport& report) const {
  report.rows.filtered = count();
  report.takes_results = true;
}

std::optional<std::int64_t> rows_before_gather(const NodeBase& scatter) {
  if (scatter.meter() == nullptr) return std::nullopt;
  const NodeFigures figures = scatter.meter()->figures();
  return rows_after(scatter, static_cast<std::int64_t>(figures.taken - figures.failed));
}

}  // namespace penstock::detail
