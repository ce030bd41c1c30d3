#include "runtime/progress/job_figures.hpp"

#include <algorithm>
#include <cmath>
#include <unordered_set>
#include <utility>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "runtime/graph/row_counts.hpp"
#include "runtime/graph/walk.hpp"

namespace penstock::detail {
namespace {

JobCounts job_counts_of(NodeBase& node, bool is_aside) PENSTOCK_REQUIRES(shape_mutex()) {
  watch(node);
  if (node.meter() == nullptr) return {};
  NodeReport report{};
  node.report(report);
  const NodeMeter::Figures figures = node.meter()->figures();
  const bool writes = !is_aside && (dynamic_cast<OutletBase*>(&node) == nullptr || node.facts().role == Role::kSink);
  return {.read = dynamic_cast<SourceControl*>(&node) != nullptr ? figures.emitted : 0,
          .written = writes ? figures.taken - std::min(figures.taken, figures.failed) : 0,
          .failed = figures.failed,
          .late = report.time ? report.time->late : 0};
}

// A source may have emitted all of its elements long before their tasks end.
long double share_that_has_returned(NodeBase& source) {
  NodeReport report{};
  {
    const MutexLock lock(shape_mutex());
    for (const NodeBase* const node : walk({&source}, Direction::kDown)) {
      if (!report.is_scatter) node->report(report);
    }
  }
  if (!report.is_scatter) return 1;
  report.rest(report);
  const InFlightReport& elements = report.in_flight;
  return elements.used == 0 ? 1 : static_cast<long double>(elements.finished) / (elements.finished + elements.used);
}

}  // namespace

JobMeter::JobMeter(std::vector<NodePtr> sources) : sources_(std::move(sources)) {
  count();
  sum_ = {};
}

JobFigures JobMeter::figures() {
  const auto read_so_far = input();
  count();
  return {sum_, read_so_far};
}

void JobMeter::count() {
  std::vector<NodeBase*> roots;
  for (const NodePtr& source : sources_) roots.push_back(source.get());
  const MutexLock lock(shape_mutex());
  const std::vector<NodeBase*> path = walk(roots, Direction::kDown, [](NodeBase& node) {
    shape_mutex().assume_held();
    return !sets_aside(node);
  });
  const std::unordered_set<NodeBase*> of_results(path.begin(), path.end());
  auto earlier = std::exchange(of_nodes_, {});
  for (NodeBase* const node : walk(roots, Direction::kDown)) {
    const std::uint64_t id = node->life()->id();
    const JobCounts& now = of_nodes_[id] = job_counts_of(*node, !of_results.contains(node));
    for (const auto member : {&JobCounts::read, &JobCounts::written, &JobCounts::failed, &JobCounts::late})
      sum_.*member += now.*member - earlier[id].*member;
  }
}

// Bytes and elements cannot be added, so the unit that is further from its end counts.
std::optional<SourceProgress::Figures> JobMeter::input() const {
  std::map<ProgressUnit, SourceProgress::Figures> sums;
  bool has_unknown_rest = false;
  for (const NodePtr& node : sources_) {
    const auto& source = dynamic_cast<const SourceControl&>(*node);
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
  if (least == sums.end() || (has_unknown_rest && least->second.done == least->second.total)) return std::nullopt;
  return least->second;
}

}  // namespace penstock::detail
