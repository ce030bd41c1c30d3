// Turns the total failures that clients report for each node into the recent errors that the dashboard lists.
#include "scheduler/monitor/node_errors.hpp"

#include <algorithm>
#include <chrono>

#include "scheduler/monitor/text.hpp"

namespace penstock::scheduler {
namespace {

constexpr std::chrono::seconds kErrorStep{10};  // Errors within this time share one Step.
// Names and errors are cut to this many bytes.
constexpr std::size_t kLongestNodeErrorText = 500;

std::string short_text(const std::string& text) { return shortened(text, kLongestNodeErrorText); }

}  // namespace

void NodeErrors::report(const StreamSnapshot& stream, const std::string& reporter, TimePoint now) {
  if (now - expired_ >= kErrorStep) {
    expired_ = now;
    std::erase_if(entries_, [&](const auto& each) { return now - each.second.reported >= kRecentErrors; });
  }
  for (const StreamNode& node : stream.nodes) {
    // The final errors of functions on workers arrive in gather(), and count there.
    if (node.on_workers || node.figures.failed == 0) continue;
    // Numbers of connections cannot be confused with reporters, which have only letters and digits.
    const std::pair key(
        reporter.empty() ? "#" + std::to_string(static_cast<std::uint64_t>(stream.client)) : short_text(reporter),
        node.id);
    if (entries_.size() >= kMostNodesWithErrors && !entries_.contains(key)) continue;
    Entry& entry = entries_[key];
    entry.reported = now;
    count(entry, node, now);
    NodeErrorSnapshot& shown = entry.shown;
    shown.client = stream.client;
    shown.client_name = stream.client_name;
    shown.stream = stream.id;
    shown.stream_name = short_text(stream.name);
    shown.node = node.id;
    // A helper node that the library has added (`part_of` is set) is shown under the name of the user's node.
    const auto whole =
        node.part_of != 0 ? std::ranges::find(stream.nodes, node.part_of, &StreamNode::id) : stream.nodes.end();
    shown.node_name = short_text(whole != stream.nodes.end() ? whole->name : node.name);
    shown.of_tasks = node.kind == "gather";
  }
}

// Drops the old steps, adds the failures since the last report to the newest step, and stores the last error.
void NodeErrors::count(Entry& entry, const StreamNode& node, TimePoint now) {
  const auto is_recent = [&](const auto& each) { return now - each.at < kRecentErrors; };
  while (!entry.steps.empty() && !is_recent(entry.steps.front())) entry.steps.pop_front();
  if (node.figures.failed <= entry.shown.failed) return;
  std::uint64_t added = node.figures.failed - entry.shown.failed;
  // After a restart of the scheduler, the first report can have errors of a long time ago.
  if (entry.shown.failed == 0 && !node.figures.errors.empty() && !is_recent(node.figures.errors.front())) {
    added =
        static_cast<std::uint64_t>(std::count_if(node.figures.errors.begin(), node.figures.errors.end(), is_recent));
  }
  const NodeError last = node.figures.errors.empty() ? NodeError{now, "", ""} : node.figures.errors.back();
  entry.shown.failed = node.figures.failed;
  entry.shown.last = {std::min(last.at, now), short_text(last.type), short_text(last.text), short_text(last.origin)};
  const TimePoint at = entry.shown.last.at;
  if (entry.steps.empty() || at - entry.steps.back().at >= kErrorStep) entry.steps.push_back({at, 0});
  entry.steps.back().errors += added;
}

std::vector<NodeErrorSnapshot> NodeErrors::snapshot(TimePoint now) const {
  std::vector<NodeErrorSnapshot> all;
  for (const auto& [key, entry] : entries_) {
    if (now - entry.reported >= kRecentErrors) continue;
    NodeErrorSnapshot& shown = all.emplace_back(entry.shown);
    for (const Step& step : entry.steps) {
      if (now - step.at < kRecentErrors) shown.recent += step.errors;
    }
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.last.at > b.last.at; });
  return all;
}

}  // namespace penstock::scheduler
