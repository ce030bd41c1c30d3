// Finds out whether a stream loses a large share of its elements through failures or lateness, and at which node. The
// dashboard warns of that, because such a stream otherwise looks healthy.
#include "scheduler/monitor/stream_losses.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace penstock::scheduler {
namespace {

// A loss of this share causes the warning.
constexpr double kLargeShare = 0.2;
constexpr std::uint64_t kLeastLost = 3;  // A node that has lost fewer elements has no share.
// The recent elements are those of kLossPeriod, but at least kLeastRecent, so that a slow stream has a share too.
constexpr std::chrono::seconds kLossPeriod{60};
constexpr std::uint64_t kLeastRecent = 50;
// The history of a node gets at most one entry in this time, and has at most kMostLossSteps entries.
constexpr std::chrono::seconds kLossStep{10};
constexpr std::size_t kMostLossSteps = 64;

// The losses on the worst path from the sources to a node.
struct LossPath {
  std::uint64_t emitted = 0;  // The last nodes of the path in the client have emitted this many elements.
  double share = 0;           // All nodes of the path together lose this share.
  StreamLoss worst = {};      // This is the loss of the node with the largest share.

  // Extends the path by a node, which can lose only the elements that the earlier nodes have left.
  void add(const StreamLoss& loss) {
    share += (1 - share) * loss.share;
    if (loss.share > worst.share) worst = loss;
  }
  // Joins a parallel path. The elements add up, and the worse loss counts.
  void merge(const LossPath& other) {
    emitted += other.emitted;
    if (other.share <= share) return;
    share = other.share;
    worst = other.worst;
  }
};

}  // namespace

// Returns the elements and losses of a node between the earlier totals and these.
StreamLoss LossDetector::Counts::since(const Counts& before) const {
  // The counts come from another process, so they may fall or be too large for a sum.
  const auto rise = [&](std::uint64_t Counts::*count) {
    return std::min(this->*count - std::min(this->*count, before.*count), UINT64_MAX / 4);
  };
  StreamLoss loss{.failed = rise(&Counts::failed), .dropped = rise(&Counts::dropped)};
  const std::uint64_t lost = loss.failed + loss.dropped;
  // A source has no input, so its output and its losses count instead.
  loss.elements = std::max(rise(&Counts::in), rise(&Counts::out) + lost);
  if (lost >= kLeastLost) loss.share = static_cast<double>(lost) / static_cast<double>(loss.elements);
  return loss;
}

void LossDetector::advance(std::vector<Counts>& history, const Counts& last) {
  if (history.empty()) history = {Counts{}, last};
  if (last.at - history.back().at >= kLossStep && last.since(history.back()).elements > 0) history.push_back(last);
  const auto is_old = [&](const Counts& counts) {
    const Duration age = last.at - counts.at;
    return age >= kLongestAttention || (age >= kLossPeriod && last.since(counts).elements >= kLeastRecent);
  };
  // The first entry is the baseline, so it is dropped only if the second one is old enough to replace it.
  while (history.size() > kMostLossSteps || (history.size() > 1 && is_old(history[1]))) history.erase(history.begin());
}

std::optional<StreamLoss> LossDetector::judge(const GraphReport& report, TimePoint now) {
  std::unordered_multimap<std::uint64_t, std::uint64_t> upstreams;
  for (const EdgeReport& edge : report.edges) {
    if (!edge.errors) upstreams.emplace(edge.to, edge.from);
  }
  std::unordered_map<std::uint64_t, LossPath> paths;
  LossPath all;
  // The nodes are in the order of their creation. An edge to an older node begins a new path.
  for (const NodeReport& node : report.nodes) {
    if (paths.contains(node.id)) continue;
    LossPath path;
    for (auto [edge, end] = upstreams.equal_range(node.id); edge != end; ++edge) {
      if (const auto before = paths.find(edge->second); before != paths.end()) path.merge(before->second);
    }
    // Workers count each attempt. The final errors of tasks are in gather(), which never sees filtered elements.
    if (!node.on_workers) {
      // Only nodes in event time have `time`, which counts the late elements that they have dropped.
      const Counts counts{.at = now,
                          .in = node.kind == "gather" ? path.emitted : node.figures.taken,
                          // The output of a window does not count, because an element can be in many windows.
                          .out = node.time ? 0 : node.figures.emitted,
                          .failed = node.figures.failed,
                          .dropped = node.time ? node.time->dropped : 0};
      std::vector<Counts>& history = nodes_[node.id];
      advance(history, counts);
      StreamLoss loss = counts.since(report.has_ended ? Counts{} : history.front());
      loss.node = node.id;
      path.add(loss);
      // A scatter() counts only its input.
      path.emitted = node.kind == "scatter" ? node.figures.taken : node.figures.emitted;
    }
    all.merge(path);
    paths.emplace(node.id, path);
  }
  std::erase_if(nodes_, [&](const auto& node) { return !paths.contains(node.first); });
  if (all.share < kLargeShare) return std::nullopt;
  all.worst.share = all.share;
  return all.worst;
}

}  // namespace penstock::scheduler
