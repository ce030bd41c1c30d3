// Sums up the watermarks and late elements of a stream for the dashboard. It also finds two causes of missing results:
// an input that is far behind the others, and a watermark that is far in the future.
#include "scheduler/monitor/stream_time.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "scheduler/monitor/stream_rows.hpp"

namespace penstock::scheduler {
namespace {

// An input is slow only from this distance on, because inputs with different max_delay are always some seconds apart.
constexpr double kFarBehindSeconds = 60;
// A watermark counts as wrong only beyond this distance from the clock. Local times that are read as UTC are up to 14
// hours ahead, and make no element late.
constexpr double kFarAheadSeconds = 24 * 3600;

bool makes_watermarks(const StreamNode& node) { return node.time && node.kind == "event_time"; }

// Searches the reported graph upstream. It points into the stream, which must outlive it. The graph comes from another
// process, so it may have cycles and edges to unknown nodes.
class Ancestors {
 public:
  explicit Ancestors(const StreamSnapshot& stream) {
    for (const StreamNode& node : stream.nodes) nodes_.emplace(node.id, &node);
    for (const EdgeReport& edge : stream.edges) upstreams_.emplace(edge.to, edge.from);
  }

  // Returns the nearest nodes before `last` for which `fits` is true.
  template <class Fits>
  std::vector<const StreamNode*> nearest(const StreamNode& last, Fits fits) const {
    std::vector<const StreamNode*> found;
    std::set<std::uint64_t> seen;
    for (std::vector<std::uint64_t> next{last.id}; !next.empty();) {
      const auto [begin, end] = upstreams_.equal_range(next.back());
      next.pop_back();
      for (auto edge = begin; edge != end; ++edge) {
        const auto node = nodes_.find(edge->second);
        if (node == nodes_.end() || !seen.insert(node->first).second) continue;
        if (fits(*node->second)) {
          found.push_back(node->second);
        } else {
          next.push_back(node->first);
        }
      }
    }
    return found;
  }

  // Returns the node's name. An unnamed node has its kind as its name, so the name of its only source is better then.
  std::string name_of_input(const StreamNode& node) const {
    const auto sources = nearest(node, [](const StreamNode& each) { return each.role == "source"; });
    return node.name == node.kind && sources.size() == 1 ? sources.front()->name : node.name;
  }

 private:
  std::map<std::uint64_t, const StreamNode*> nodes_;
  std::multimap<std::uint64_t, std::uint64_t> upstreams_;
};

}  // namespace

std::optional<TimeReport> event_time_of(const StreamSnapshot& stream) {
  std::optional<TimeReport> all;
  std::vector<const NodeReport*> nodes;
  for (const StreamNode& node : stream.nodes) {
    nodes.push_back(&node);
    if (!node.time) continue;
    if (!all) all = {.watermark = INT64_MAX, .clock = node.time->clock};
    all->watermark = std::min(all->watermark, node.time->watermark);
    all->open += node.time->open;
    all->awaits_backlog = all->awaits_backlog || node.time->awaits_backlog;
  }
  if (!all) return all;
  const detail::RowTotals totals = totals_of(nodes, stream.edges);
  std::vector<std::uint64_t> counts(nodes.size());
  for (const auto count : {&TimeReport::late, &TimeReport::dropped}) {
    std::ranges::transform(nodes, counts.begin(),
                           [count](const NodeReport* node) { return node->time ? *node->time.*count : 0; });
    // The metrics of late and dropped elements are counters, so they must not fall when another branch becomes the
    // largest.
    *all.*count = std::max(totals.with_results(counts), stream.event_time ? *stream.event_time.*count : 0);
  }
  return all;
}

// In an event_time(), this compares the partitions. In a window or join, it compares the event_time() nodes before it.
// It skips the nodes that hold their watermark back on purpose, because of any_order (`awaits_backlog`).
std::optional<SlowInput> slow_input_of(const StreamSnapshot& stream) {
  if (!stream.event_time) return std::nullopt;
  const Ancestors ancestors(stream);
  for (const StreamNode& node : stream.nodes) {
    if (!node.time || node.time->awaits_backlog) continue;
    if (makes_watermarks(node)) {
      const TimeReport& time = *node.time;
      const double ahead_seconds = static_cast<double>(time.ahead_ns) / 1e9;
      // `partition` names the slowest partition. If there is no watermark yet, that partition has had no element.
      const bool lacks_partition = !time.partition.empty() && !time.has_begun();
      if (lacks_partition || (!time.partition.empty() && ahead_seconds >= kFarBehindSeconds))
        return SlowInput{&node, ancestors.name_of_input(node), lacks_partition ? 0 : ahead_seconds};
      continue;
    }
    const StreamNode* slowest = nullptr;
    const StreamNode* fastest = nullptr;
    for (const StreamNode* const input : ancestors.nearest(node, makes_watermarks)) {
      const std::int64_t watermark = input->time->watermark;
      if (input->time->has_ended() || input->time->awaits_backlog) continue;
      if (slowest == nullptr || watermark < slowest->time->watermark) slowest = input;
      if (fastest == nullptr || watermark > fastest->time->watermark) fastest = input;
    }
    if (slowest == fastest || slowest == nullptr) continue;
    const double behind = fastest->time->watermark_seconds() - slowest->time->watermark_seconds();
    if (behind >= kFarBehindSeconds)
      return SlowInput{slowest, ancestors.name_of_input(*slowest), slowest->time->has_begun() ? behind : 0};
  }
  return std::nullopt;
}

const StreamNode* node_ahead_of_clock(const StreamSnapshot& stream) {
  const auto found = std::ranges::find_if(stream.nodes, [](const StreamNode& node) {
    return makes_watermarks(node) && node.time->is_running() && -node.time->seconds_behind() > kFarAheadSeconds;
  });
  return found != stream.nodes.end() ? &*found : nullptr;
}

}  // namespace penstock::scheduler
