#include "runtime/time/source_clocks.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/timing.hpp"
#include "penstock/detail/time/watermark_maker.hpp"
#include "runtime/graph/walk.hpp"
#include "runtime/time/clock_facts.hpp"

namespace penstock::detail {
namespace {

// The rows of a look_up() move no watermark.
bool carries_times(const GraphEdge& edge) { return carries_elements(edge) && !edge.from.facts().replaces_rows; }

std::optional<TimeReport> time_report_of(const NodeBase& node) {
  NodeReport report;
  node.report(report);
  return report.time;
}

EventTimeOptions options_of_clock(const NodeBase& clock) {
  Timing timing;
  clock.change_timing(timing);
  return (*timing.clocks.begin())->options;
}

std::vector<NodeBase*> clocks_after(NodeBase& source) PENSTOCK_REQUIRES(shape_mutex()) {
  std::vector<NodeBase*> nodes = walk_along({&source}, Direction::kDown, carries_times);
  std::erase_if(nodes, [](NodeBase* node) { return dynamic_cast<WatermarkMaker*>(node) == nullptr; });
  return nodes;
}

bool has_ordered_times(NodeBase& source) PENSTOCK_REQUIRES(shape_mutex()) {
  return std::ranges::any_of(clocks_after(source), [](NodeBase* clock) { return !options_of_clock(*clock).any_order; });
}

}  // namespace

std::vector<std::shared_ptr<Partitions>> sources_in_step_with(NodeBase& source) {
  const MutexLock lock(shape_mutex());
  std::vector<std::shared_ptr<Partitions>> sources;
  if (!has_ordered_times(source)) return sources;
  std::vector<NodeBase*> timed = walk_along({&source}, Direction::kDown, carries_times);
  std::erase_if(timed, [](NodeBase* node) { return !time_report_of(*node); });
  for (NodeBase* const node : walk_along(timed, Direction::kUp, carries_times)) {
    const auto* const other = dynamic_cast<SourceControl*>(node);
    if (other != nullptr && other->partitions() && has_ordered_times(*node)) sources.push_back(other->partitions());
  }
  return sources;
}

std::vector<HeldWatermark> held_watermarks_after(NodeBase& source) {
  // When a healthy stream pauses, one of its partitions is a little behind.
  constexpr Duration kUsualGap = std::chrono::seconds{5};
  const MutexLock lock(shape_mutex());
  std::vector<HeldWatermark> held;
  for (const NodeBase* const clock : clocks_after(source)) {
    const TimeReport time = time_report_of(*clock).value_or(TimeReport());
    if (std::cmp_greater(time.ahead_ns, kUsualGap.count()))
      held.push_back({clock->name(), time.partition, options_of_clock(*clock).idle_after.has_value()});
  }
  return held;
}

}  // namespace penstock::detail
