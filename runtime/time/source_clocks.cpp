// Searches the graph after a source for its event_time() nodes. The Kafka source uses them to keep its partitions in
// step, and to name a partition that holds a watermark back.
#include "runtime/time/source_clocks.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/timing.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/time/clock_facts.hpp"

namespace penstock::detail {
namespace {

// The searches skip the edges that move no watermark: those of dead letters, and those to the table of a look_up().
constexpr Without kOnlyTimedEdges{.dead_letters = true, .tables = true};

std::vector<NodePtr> clocks_after(NodeBase& source) {
  std::vector<NodePtr> nodes = nodes_after(source, kOnlyTimedEdges);
  std::erase_if(nodes, [](const NodePtr& node) { return !node->facts().assigns_times; });
  return nodes;
}

// Returns whether an event_time() without the option any_order follows. That option sets `needs_whole_input`.
bool has_ordered_times(NodeBase& source) {
  return std::ranges::any_of(clocks_after(source),
                             [](const NodePtr& clock) { return !clock->facts().needs_whole_input; });
}

}  // namespace

std::vector<std::shared_ptr<Partitions>> sources_in_step_with(NodeBase& source) {
  std::vector<std::shared_ptr<Partitions>> sources;
  if (!has_ordered_times(source)) return sources;
  // Go downstream to the nodes that use event time, and from there upstream to all of their sources.
  std::vector<NodePtr> timed = nodes_after(source, kOnlyTimedEdges);
  std::erase_if(timed, [](const NodePtr& node) { return !node->facts().uses_event_time; });
  for (const NodePtr& node : nodes_before(timed, kOnlyTimedEdges)) {
    const SourceControl* const other = node->as_source();
    if (other != nullptr && other->partitions() && has_ordered_times(*node)) sources.push_back(other->partitions());
  }
  return sources;
}

std::vector<HeldWatermark> held_watermarks_after(NodeBase& source) {
  // Smaller gaps are not reported, because one partition is always a little behind when a healthy stream pauses.
  constexpr Duration kUsualGap = std::chrono::seconds{5};
  const std::vector<NodePtr> clocks = clocks_after(source);
  const MutexLock lock(shape_mutex());
  std::vector<HeldWatermark> held;
  for (const NodePtr& clock : clocks) {
    NodeReport report;
    clock->report(report);
    const TimeReport time = report.time.value_or(TimeReport());
    if (std::cmp_less_equal(time.ahead_ns, kUsualGap.count())) continue;
    // An event_time() describes its output with itself as the only clock. That is the way to its options.
    Timing timing;
    clock->change_timing(timing);
    held.push_back({clock->name(), time.partition, (*timing.clocks.begin())->options.idle_after.has_value()});
  }
  return held;
}

}  // namespace penstock::detail
