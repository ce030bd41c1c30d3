// Adds up how many rows of a stream were read, filtered, written and so on (their fates), for the dashboard. A row that
// takes two branches must count only once.
#include "scheduler/monitor/stream_rows.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>

namespace penstock::scheduler {
namespace {

// Returns whether the node can emit rows that no source of this stream has read.
bool adds_rows(const NodeReport* node) {
  return node->kind == "flatten" || node->kind == "keyed_process" || node->kind == "interval_join" ||
         node->kind == "exchange";
}

std::uint64_t total_of_fate(const detail::RowTotals& totals, std::int64_t RowCounts::*fate,
                            detail::RowTotals::Counts counts) {
  // These fates are plain sums. Each source reads its own rows, and each failure is a dead letter of its own, even if
  // one row fails in two branches.
  if (fate == &RowCounts::read || fate == &RowCounts::failed || fate == &RowCounts::set_aside)
    return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
  // The other fates count the largest branch. The results of windows are rows too, but not as aggregated input.
  return fate == &RowCounts::aggregated ? totals.of_input(counts) : totals.with_results(counts);
}

}  // namespace

detail::RowTotals totals_of(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges) {
  std::vector<detail::RowTotals::Node> steps;
  steps.reserve(nodes.size());
  for (const NodeReport* const node : nodes) steps.push_back({node->id, node->rows.read != 0, node->role == "window"});
  std::vector<detail::RowTotals::Edge> links;
  for (const EdgeReport& edge : edges) {
    if (!edge.errors) links.emplace_back(edge.from, edge.to);
  }
  return {steps, links};
}

void add_up(const std::vector<const NodeReport*>& nodes, const std::vector<EdgeReport>& edges, StreamRows& rows) {
  const detail::RowTotals totals = totals_of(nodes, edges);
  const bool may_add_rows = rows.is_partial || std::ranges::any_of(nodes, adds_rows);
  std::vector<std::uint64_t> counts(nodes.size());
  static_assert(detail::kRowFates[0].count == &RowCounts::read, "it limits the later counts");
  for (const detail::RowFate& fate : detail::kRowFates) {
    std::ranges::transform(nodes, counts.begin(), [&](const NodeReport* node) { return count_of(node->rows, fate); });
    const std::uint64_t total =
        total_of_fate(totals, fate.count, counts) + count_of(rows.removed, fate) + count_of(rows.destroyed, fate);
    // No fate may exceed the rows that were read, unless nodes make further rows or the counts are incomplete. Sinks
    // may always write more.
    const std::uint64_t read = fate.count == &RowCounts::read ? total : static_cast<std::uint64_t>(rows.all.read);
    const bool may_exceed = may_add_rows || fate.count == &RowCounts::written;
    rows.all.*fate.count = static_cast<std::int64_t>(totals.limited(total, counts, read, may_exceed));
  }
}

}  // namespace penstock::scheduler
