// Works out from the counters of each node how many rows were read, filtered, aggregated, written or are still waiting.
// The dashboard shows these numbers.
#include "runtime/monitor/row_counts.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <unordered_map>

#include "penstock/detail/graph/description.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/source_node.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// Credits filtered rows to the filter that has dropped them. If a filter runs on workers, the client learns of a
// dropped row only in the nodes that take the results, and each branch counts it there. So this function goes upstream,
// and moves the count that all branches of a node share to that node, until it reaches the filter.
void move_counts_to_filters(const std::vector<NodeBase*>& nodes, GraphReport& report) {
  struct Step {
    NodeReport* node = nullptr;
    // The node runs on workers, and it or an earlier function there is a filter.
    bool follows_filter = false;
    std::optional<std::int64_t> rows = {};  // These filtered rows may move further upstream.
    std::vector<Step*> next = {};
  };
  std::unordered_map<std::uint64_t, Step> steps;
  for (NodeReport& node : report.nodes) steps[node.id].node = &node;
  for (const EdgeReport& edge : report.edges) {
    if (!edge.errors) steps.at(edge.from).next.push_back(&steps.at(edge.to));
  }
  // This pass marks the filters on workers, and the nodes there that follow them. It goes downstream, because the nodes
  // are in the order of their creation, and each node between scatter() and gather() is newer than its input.
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    Step& step = steps.at(report.nodes[i].id);
    step.follows_filter = step.node->on_workers && (step.follows_filter || nodes[i]->facts().filters);
    for (Step* const next : step.next) next->follows_filter = step.follows_filter && next->node->on_workers;
  }
  // This pass goes upstream. The smallest count among a node's branches is the part that all of them have seen, so that
  // part moves from the branches to the node.
  for (std::size_t i = nodes.size(); i-- > 0;) {
    Step& step = steps.at(report.nodes[i].id);
    if (step.node->takes_results) step.rows = step.node->rows.filtered;
    std::erase_if(step.next, [](const Step* next) { return !next->rows; });
    if (!step.follows_filter || step.next.empty()) continue;
    const std::int64_t shared = std::ranges::min(step.next, {}, &Step::rows)->rows.value_or(0);
    for (const Step* const next : step.next) next->node->rows += {.filtered = -shared};
    step.node->rows += {.filtered = shared};
    step.rows = step.rows.value_or(0) + shared;
  }
}

}  // namespace

RowCounts rows_of_run(NodeBase& node, const NodeReport& report, bool is_aside) {
  const NodeFacts facts = node.facts();
  const auto taken = static_cast<std::int64_t>(report.figures.taken);
  const auto emitted = static_cast<std::int64_t>(report.figures.emitted);
  // A row must count only once. So the next lines leave out `rowless` errors, which belong to no element, and `raised`
  // late elements, which have caused an error and count as failed.
  RowCounts rows{.failed = static_cast<std::int64_t>(report.figures.failed - report.figures.rowless)};
  if (report.time) rows.late = static_cast<std::int64_t>(report.time->late - report.time->raised);
  const std::int64_t accepted = taken - rows.failed - rows.late;
  if (node.as_outlet() == nullptr || facts.role == Role::kSink) {
    (is_aside ? rows.set_aside : rows.written) = accepted;
    return rows;
  }
  if (is_aside) return rows;  // The rows of such a node have already counted as late or failed.
  const auto dropped = static_cast<std::int64_t>(report.figures.dropped);
  rows.filtered = report.rows.filtered + dropped;
  if (is_source(node)) {
    // Rows that came to the source from other nodes were not read by it. Rows that it could not parse were.
    rows.read = emitted - taken + rows.failed;
  } else if (facts.role == Role::kWindow) {
    rows.aggregated = accepted - dropped;
  } else if (facts.has_table) {
    rows.aggregated = accepted - emitted;  // Each element of the first input gives one result.
  } else if (facts.filters) {
    rows.filtered += accepted - emitted;
  } else if (facts.queues) {
    rows.waiting = accepted - emitted;
  }
  return rows;
}

void count_rows(const std::vector<NodeBase*>& nodes, GraphReport& report) {
  const auto aside = nodes_aside(nodes);
  const EarlierRows none;
  const EarlierRows& earlier = report.snapshot && report.snapshot->earlier_rows ? *report.snapshot->earlier_rows : none;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    NodeReport& node = report.nodes[i];
    const bool is_aside = aside.contains(nodes[i]);
    RowCounts rows = rows_of_run(*nodes[i], node, is_aside);
    if (const auto found = earlier.of_nodes.find(node.id); found != earlier.of_nodes.end()) rows += found->second;
    // The node has taken these rows, but has not written or emitted them yet. They count as waiting, so they are taken
    // out of the count that rows_of_run() has put them in.
    const auto unwritten = static_cast<std::int64_t>(node.figures.unwritten);
    if (!is_aside) {
      const NodeFacts facts = nodes[i]->facts();
      const std::int64_t held = node.rows.waiting + unwritten;
      if (const Sequencer* const sequencer = sequencer_of(*nodes[i]))
        rows += {.waiting = static_cast<std::int64_t>(sequencer->waiting_elements())};
      // A join keeps its last values after its end, but no tuple will use them.
      const bool is_in_vain = facts.role == Role::kJoin && has_passed_end(*nodes[i]);
      rows += is_in_vain ? RowCounts{.filtered = held} : RowCounts{.waiting = held};
      rows += {.filtered = facts.filters ? -unwritten : 0, .aggregated = facts.has_table ? -unwritten : 0};
    }
    if (node.role == word_of(Role::kSink))
      rows += is_aside ? RowCounts{.set_aside = -unwritten} : RowCounts{.written = -unwritten};
    node.rows = rows;
  }
  move_counts_to_filters(nodes, report);
  report.rows_of_removed_nodes = earlier.of_removed_nodes;
  // The counts are incomplete if those of earlier runs are, if the report leaves nodes out, or if a source had emitted
  // elements before it was watched.
  const auto began_late = [](const NodeBase* node) { return node->meter() != nullptr && node->meter()->began_late(); };
  report.has_partial_rows = earlier.is_partial || report.left_out > 0 || std::ranges::any_of(nodes, began_late);
}

}  // namespace penstock::detail
