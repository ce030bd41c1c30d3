#include "penstock/detail/graph_report.hpp"

#include <algorithm>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/node.hpp"

namespace penstock::detail {
namespace {

// Workers measure the functions behind a scatter().
const NodeMeter& meter_of(NodeBase& node, bool is_scatter) PENSTOCK_REQUIRES(shape_mutex()) {
  const NodeMeter& meter = node.need_meter();
  auto* const outlet = is_scatter ? nullptr : dynamic_cast<OutletBase*>(&node);
  if (outlet != nullptr) outlet->downstreams().watch();
  return meter;
}

std::string name_of(const std::vector<NodeReport>& nodes) {
  const auto named_source = std::find_if(nodes.begin(), nodes.end(), [](const NodeReport& node) {
    return node.node.role == Role::kSource && node.node.name != "stream";
  });
  if (named_source != nodes.end()) return named_source->node.name;
  const auto remote = std::find_if(nodes.begin(), nodes.end(), [](const auto& node) { return node.on_workers; });
  if (remote != nodes.end()) return remote->node.name;
  return nodes.empty() ? "" : nodes.front().node.name;
}

}  // namespace

void watch(NodeBase& node) {
  if (node.meter() != nullptr) return;
  NodeReport report{};
  node.report(report);
  if (!report.on_workers) meter_of(node, report.is_scatter);
}

void watch(Graph& graph) {
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> nodes = graph.borrowed_nodes();
  for (std::size_t i = 0; i < std::min(nodes.size(), kMostNodes); ++i) watch(*nodes[i]);
}

GraphReport report(Graph& graph) {
  GraphReport report;
  {
    // With the lock, nobody can destroy the nodes. So they are destroyed where the program wants it.
    const MutexLock lock(shape_mutex());
    std::vector<NodeBase*> nodes = graph.borrowed_nodes();
    if (nodes.size() > kMostNodes) {
      report.left_out = nodes.size() - kMostNodes;
      nodes.resize(kMostNodes);
    }
    Description description = describe(nodes);
    report.edges = std::move(description.edges);
    report.nodes.reserve(nodes.size());
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      NodeReport& node = report.nodes.emplace_back(NodeReport{std::move(description.nodes[i])});
      nodes[i]->report(node);
      if (!node.on_workers) node.figures = meter_of(*nodes[i], node.is_scatter).figures();
    }
  }
  for (NodeReport& node : report.nodes) {
    if (const auto rest = std::exchange(node.rest, nullptr)) rest(node);
  }
  report.name = name_of(report.nodes);
  return report;
}

std::uint64_t id_of(Graph& graph) {
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> nodes = graph.borrowed_nodes();
  return nodes.empty() ? 0 : nodes.front()->life()->id();
}

}  // namespace penstock::detail
