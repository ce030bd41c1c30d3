#include "scheduler/core/stream_rows.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>

namespace penstock::scheduler {
namespace {

// Whether the node can emit rows that no source of this stream has read.
bool adds_rows(const StreamNode* node) {
  return node->kind == "flatten" || node->kind == "keyed_process" || node->kind == "interval_join" ||
         node->kind == "exchange";
}

std::uint64_t total_of_fate(const detail::RowTotals& totals, std::size_t fate, detail::RowTotals::Counts counts) {
  // Each failure is a dead letter of its own.
  if (fate == RowFates::kRead || fate == RowFates::kFailed || fate == RowFates::kSetAside)
    return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
  return fate == RowFates::kAggregated ? totals.of_input(counts) : totals.with_results(counts);
}

}  // namespace

detail::RowTotals totals_of(const std::vector<const StreamNode*>& nodes, const std::vector<StreamEdge>& edges) {
  std::vector<detail::RowTotals::Node> steps;
  steps.reserve(nodes.size());
  for (const StreamNode* const node : nodes)
    steps.push_back({node->id, node->rows.counts[RowFates::kRead] > 0, node->role == "window"});
  std::vector<detail::RowTotals::Edge> links;
  for (const StreamEdge& edge : edges) {
    if (!edge.errors) links.emplace_back(edge.from, edge.to);
  }
  return {steps, links};
}

void add_up(const std::vector<const StreamNode*>& nodes, const std::vector<StreamEdge>& edges, StreamRows& rows) {
  const detail::RowTotals totals = totals_of(nodes, edges);
  const bool may_add_rows = rows.is_partial || std::ranges::any_of(nodes, adds_rows);
  std::vector<std::uint64_t> counts(nodes.size());
  static_assert(RowFates::kRead == 0, "it limits the later counts");
  for (std::size_t fate = 0; fate < RowFates::kNames.size(); ++fate) {
    std::ranges::transform(nodes, counts.begin(), [fate](const StreamNode* node) { return node->rows.counts[fate]; });
    std::uint64_t& total = rows.all.counts[fate];
    total = total_of_fate(totals, fate, counts) + rows.removed.counts[fate] + rows.destroyed.counts[fate];
    total = totals.limited(total, counts, rows.all.counts[RowFates::kRead], may_add_rows || fate == RowFates::kWritten);
  }
}

}  // namespace penstock::scheduler
