// Adds up the counts of all nodes and the progress of all sources, for the progress bar and the summary of run().
#include "runtime/monitor/progress/job_figures.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <unordered_set>
#include <utility>

#include "penstock/detail/graph/description.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/row_totals.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/monitor/row_counts.hpp"
#include "runtime/monitor/watch.hpp"

namespace penstock::detail {
namespace {

// The members of JobCounts, so that a loop can treat all of them.
constexpr std::array kJobCounts = {&JobCounts::read, &JobCounts::written, &JobCounts::failed, &JobCounts::late};

// Returns the counts of one node. `is_aside` says that it gets only dead letters or late elements.
JobCounts job_counts_of(NodeBase& node, bool is_aside) PENSTOCK_REQUIRES(shape_mutex()) {
  watch(node);
  if (node.meter() == nullptr) return {};
  NodeReport report{};
  node.report(report);
  const NodeFigures figures = node.meter()->figures();
  const bool writes = !is_aside && (node.as_outlet() == nullptr || node.facts().role == Role::kSink);
  return {.read = node.as_source() != nullptr ? figures.emitted : 0,
          .written = writes ? figures.taken - std::min(figures.taken, figures.failed) : 0,
          .failed = figures.failed,
          .late = report.time ? report.time->late : 0};
}

// Adds the counts of all nodes to `total`. Each error counts, but a row that is written or late in several branches
// counts once.
JobCounts total_of_job(const std::vector<NodeBase*>& nodes, const std::vector<JobCounts>& of_nodes, JobCounts total)
    PENSTOCK_REQUIRES(shape_mutex()) {
  const Description graph = describe(nodes);
  std::vector<RowTotals::Node> steps;
  steps.reserve(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i)
    steps.push_back({graph.nodes[i].id, of_nodes[i].read > 0, graph.nodes[i].role == Role::kWindow});
  std::vector<RowTotals::Edge> edges;
  for (const EdgeReport& edge : graph.edges) {
    if (!edge.errors) edges.emplace_back(edge.from, edge.to);
  }
  const RowTotals totals(steps, edges);
  std::vector<std::uint64_t> counts(nodes.size());
  for (const auto member : kJobCounts) {
    std::ranges::transform(of_nodes, counts.begin(), member);
    // Read and failed rows are simply added. For written and late rows, RowTotals takes the largest of parallel
    // branches, and limits the sum to the rows that were read. `true` raises that limit for nodes that make more rows
    // than they get.
    total.*member += member == &JobCounts::read || member == &JobCounts::failed
                         ? std::accumulate(counts.begin(), counts.end(), std::uint64_t{0})
                         : totals.limited(totals.with_results(counts), counts, total.read, true);
  }
  return total;
}

// Returns the fraction of the elements in the first scatter() after this source whose tasks have ended, or 1 without a
// scatter(). The progress is scaled by it, because a source may have emitted everything long before the tasks end.
long double share_that_has_returned(NodeBase& source) {
  NodeReport report{};
  {
    const MutexLock lock(shape_mutex());
    const std::vector<NodeBase*> after = borrow_nodes_after({&source}, {});
    const auto scatter = std::ranges::find_if(after, [](const NodeBase* node) { return node->facts().is_scatter; });
    if (scatter == after.end()) return 1;
    (*scatter)->report(report);
  }
  // `rest` adds the figures that need other locks, so it must run without shape_mutex().
  report.rest(report);
  const InFlightReport& elements = report.in_flight;
  // `used` counts the slots of the in-flight limit that are taken now.
  return elements.used == 0 ? 1 : static_cast<long double>(elements.finished) / (elements.finished + elements.used);
}

}  // namespace

JobMeter::JobMeter(std::vector<NodePtr> sources) : sources_(std::move(sources)) {
  for (const NodePtr& source : sources_) watch(*source->graph());
  count();
  at_start_ = std::exchange(of_nodes_, {});
}

JobFigures JobMeter::figures() {
  const auto read_so_far = input();
  return {count(), read_so_far};
}

// Returns the totals of this job so far, and remembers the counts of each node.
JobCounts JobMeter::count() {
  std::vector<NodeBase*> roots;
  roots.reserve(sources_.size());
  for (const NodePtr& source : sources_) roots.push_back(source.get());
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> nodes = borrow_nodes_after(roots, {});
  const auto aside = nodes_aside(nodes);
  auto earlier = std::exchange(of_nodes_, {});
  std::vector<JobCounts> counts;
  for (NodeBase* const node : nodes) {
    const std::uint64_t id = node->life()->id();
    JobCounts& own = counts.emplace_back(job_counts_of(*node, aside.contains(node)));
    if (const auto start = at_start_.find(id); start != at_start_.end()) {
      for (const auto member : kJobCounts) own.*member -= std::min(own.*member, start->second.*member);
    }
    of_nodes_[id] = own;
    earlier.erase(id);
  }
  // The nodes that remain in `earlier` have left the graph since the last call. Their last counts stay in the totals.
  for (const auto& [id, last] : earlier) {
    for (const auto member : kJobCounts) destroyed_.*member += last.*member;
    // The node may be connected again, and must not count twice then.
    for (const auto member : kJobCounts) at_start_[id].*member += last.*member;
  }
  return total_of_job(nodes, counts, destroyed_);
}

// Adds up the progress of the sources. Bytes and elements cannot be added, so the unit that is further from its end
// counts.
std::optional<SourceProgress::Figures> JobMeter::input() const {
  std::map<ProgressUnit, SourceProgress::Figures> sums;
  bool has_unknown_rest = false;
  for (const NodePtr& node : sources_) {
    const auto& source = *node->as_source();
    const auto own = source.progress() != nullptr ? source.progress()->figures() : std::nullopt;
    if (!own || own->total == 0) {
      has_unknown_rest = has_unknown_rest || source.is_running();
      continue;
    }
    const std::uint64_t at_start = std::min(own->at_start, own->done);
    SourceProgress::Figures& sum = sums[own->unit];
    sum.unit = own->unit;
    sum.at_start += at_start;
    sum.done +=
        at_start + static_cast<std::uint64_t>(std::round((own->done - at_start) * share_that_has_returned(*node)));
    sum.total += std::max(own->total, own->done);
  }
  const auto least = std::ranges::min_element(
      sums, {}, [](const auto& each) { return static_cast<long double>(each.second.done) / each.second.total; });
  // While a source of unknown size still runs, 100 % would be wrong, so the progress then counts as unknown.
  if (least == sums.end() || (has_unknown_rest && least->second.done == least->second.total)) return std::nullopt;
  return least->second;
}

}  // namespace penstock::detail
