#include "runtime/monitor/watch.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/description.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_progress.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/utf8.hpp"
#include "runtime/monitor/element_samples.hpp"
#include "runtime/monitor/inner_nodes.hpp"
#include "runtime/monitor/row_counts.hpp"

namespace penstock::detail {
namespace {

std::string name_of(const std::vector<NodeReport>& nodes, const std::vector<NodeBase*>& originals) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const bool is_anonymous = originals[i]->facts().takes_emits && !originals[i]->life()->is_named();
    if (nodes[i].role == word_of(Role::kSource) && !is_anonymous) return nodes[i].name;
  }
  const auto remote = std::find_if(nodes.begin(), nodes.end(), [](const auto& node) { return node.on_workers; });
  if (remote != nodes.end()) return remote->name;
  return nodes.empty() ? "" : nodes.front().name;
}

// Returns an empty text unless the node has stopped or has raised an error.
std::string failure_of(const NodeReport& node, const NodeLife& life) {
  if (!node.has_failed && (node.figures.failed == 0 || life.error_kind() != ErrorPolicy::Kind::kRaise)) return "";
  const std::string text = "error in '" + node.name + "'";
  return node.figures.errors.empty() ? text : text + ": " + node.figures.errors.back().text;
}

std::optional<InputReport> input_report_of(NodeBase& node) {
  const SourceProgress* const progress = node.as_source() != nullptr ? node.as_source()->progress() : nullptr;
  const auto figures = progress != nullptr ? progress->figures() : std::nullopt;
  if (!figures) return std::nullopt;
  return InputReport{figures->done, figures->total, figures->unit == ProgressUnit::kBytes, figures->at_start};
}

void sum_mail(const std::vector<NodeReport>& nodes, CopiesReport& copies) {
  for (const NodeReport& node : nodes) {
    if (!node.mail) continue;
    MailReport& all = copies.mail ? *copies.mail : copies.mail.emplace();
    all.incoming_bytes += node.mail->incoming_bytes;
    all.outgoing_bytes += node.mail->outgoing_bytes;
    if (!all.awaited_shard) all.awaited_shard = node.mail->awaited_shard;
  }
}

// Says for each whether it is ready.
std::map<std::uint64_t, bool>& standby_graphs() PENSTOCK_REQUIRES(shape_mutex()) {
  static auto* const ids = new std::map<std::uint64_t, bool>;  // clients report during exit()
  return *ids;
}

GraphReport report_with_lock(Graph& graph) PENSTOCK_REQUIRES(shape_mutex()) {
  GraphReport report;
  std::vector<NodeBase*> nodes = graph.borrowed_nodes();
  if (nodes.size() > kMostNodes) {
    report.left_out = nodes.size() - kMostNodes;
    nodes.resize(kMostNodes);
  }
  Description description = describe(nodes);
  report.edges = std::move(description.edges);
  report.nodes.reserve(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    auto& [id, name, kind, role] = description.nodes[i];
    NodeReport& node =
        report.nodes.emplace_back(NodeReport{id, std::move(name), std::move(kind), std::string(word_of(role))});
    nodes[i]->report(node);
    node.input = input_report_of(*nodes[i]);
    if (const char* const location = nodes[i]->life()->location()) node.location = valid_utf8(location);
    if (!node.on_workers) node.figures = start_meter(*nodes[i]).figures();
    if (NodeMeter* const meter = nodes[i]->meter()) {
      node.slow_path = meter->slow_path;
      meter->outlet().request_turns(1);
    }
    if (std::string elements = report_elements(*nodes[i]); !elements.empty())
      node.elements = std::make_shared<const std::string>(std::move(elements));
    if (node.time)
      node.time->clock = std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count();
    if (report.failure.empty()) report.failure = failure_of(node, *nodes[i]->life());
  }
  if (report.failure.empty() && std::uncaught_exceptions() > 0) report.failure = "an exception has destroyed it";
  report.id = nodes.empty() ? 0 : report.nodes.front().id;
  report.name = name_of(report.nodes, nodes);
  report.is_standby = !nodes.empty() && standby_graphs().contains(nodes.front()->life()->id());
  if (!nodes.empty() && nodes.front()->snapshotter() != nullptr)
    report.snapshot = nodes.front()->snapshotter()->coordinator().report();
  report.is_ready = report.snapshot || (report.is_standby && standby_graphs().at(nodes.front()->life()->id()));
  if (report.failure.empty() && report.snapshot && report.snapshot->copies) report.failure = report.snapshot->problem;
  if (report.snapshot && report.snapshot->copies) sum_mail(report.nodes, *report.snapshot->copies);
  assign_inner_nodes(nodes, report);
  count_rows(nodes, report);
  return report;
}

// Gives the last report of a graph to the clients that have watched it.
void report_end(Graph& graph) PENSTOCK_REQUIRES(shape_mutex()) {
  std::set<std::shared_ptr<LastReports>> heirs;
  bool has_errors = std::uncaught_exceptions() > 0;
  for (NodeBase* node : graph.borrowed_nodes()) {
    if (node->meter() == nullptr) continue;
    has_errors = has_errors || node->meter()->has_failed();
    for (const auto& weak : node->meter()->heirs) {
      if (auto heir = weak.lock()) heirs.insert(std::move(heir));
    }
  }
  const std::size_t most = (has_errors ? 2 : 1) * LastReports::kMost;
  for (auto heir = heirs.begin(); heir != heirs.end();) {
    heir = (*heir)->reports.size() < most ? std::next(heir) : heirs.erase(heir);
  }
  // In a forked child, a thread of the parent may have the lock of a meter forever.
  if (heirs.empty() || cluster_stayed_in_parent()) return;
  GraphReport report = report_with_lock(graph);
  for (NodeReport& node : report.nodes) node.rest = nullptr;
  for (const auto& heir : heirs) heir->reports.push_back(report);
}

// Gives each node its meter.
class MeterInstaller final : public GraphObserver {
  void observe(NodeBase& node) const override PENSTOCK_REQUIRES(shape_mutex()) { watch(node); }
  void graph_ends(Graph& graph) const override PENSTOCK_REQUIRES(shape_mutex()) { report_end(graph); }
};
constexpr MeterInstaller kMeterInstaller;

}  // namespace

StandbyMark::StandbyMark(Graph& graph) : graph_(id_of(graph)) {
  const MutexLock lock(shape_mutex());
  standby_graphs().emplace(graph_, false);
}

void StandbyMark::set_ready() const {
  const MutexLock lock(shape_mutex());
  standby_graphs()[graph_] = true;
}

StandbyMark::~StandbyMark() {
  const MutexLock lock(shape_mutex());
  standby_graphs().erase(graph_);
}

void watch(Graph& graph) {
  const MutexLock lock(shape_mutex());
  graph.add_observer(kMeterInstaller);
}

void watch(Graph& graph, const std::shared_ptr<LastReports>& heir) {
  watch(graph);
  const MutexLock lock(shape_mutex());
  for (NodeBase* node : graph.borrowed_nodes()) {
    if (node->meter() == nullptr) continue;
    auto& heirs = node->meter()->heirs;
    std::erase_if(heirs, [&](const auto& each) { return each.expired() || each.lock() == heir; });
    heirs.push_back(heir);
    return;
  }
}

GraphReport report(Graph& graph) {
  GraphReport report;
  {
    // With the lock, nobody can destroy the nodes. So they are destroyed where the program wants it.
    const MutexLock lock(shape_mutex());
    graph.add_observer(kMeterInstaller);
    report = report_with_lock(graph);
  }
  for (NodeReport& node : report.nodes) {
    if (const auto rest = std::exchange(node.rest, nullptr)) rest(node);
  }
  return report;
}

std::uint64_t id_of(Graph& graph) {
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> nodes = graph.borrowed_nodes();
  return nodes.empty() ? 0 : nodes.front()->life()->id();
}

}  // namespace penstock::detail
