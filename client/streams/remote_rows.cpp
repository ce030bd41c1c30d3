#include "client/streams/remote_rows.hpp"

#include <algorithm>
#include <vector>

#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "runtime/graph/walk.hpp"

namespace penstock::detail {
namespace {

bool is_remote_map(const NodeBase* node) { return dynamic_cast<const RemoteMapNode*>(node) != nullptr; }

// The rows of a filter count with those of a later filter, or else in its first branch.
bool counts_filtered_rows(const NodeBase& taker) PENSTOCK_REQUIRES(shape_mutex()) {
  const auto leaves_map = [](const GraphEdge& edge) { return carries_elements(edge) && is_remote_map(&edge.from); };
  const auto filters = [](const NodeBase* node) { return node->facts().filters; };
  const std::vector<OutletBase*> inputs = dynamic_cast<const Upstreams&>(taker).from();
  if (inputs.empty() || !is_remote_map(&inputs.front()->node())) return false;
  const std::vector<NodeBase*> before = walk_along({&inputs.front()->node()}, Direction::kUp, leaves_map);
  const auto filter = std::ranges::find_if(before, filters);
  if (filter == before.end()) return false;
  const std::vector<NodeBase*> after = walk_along({*filter}, Direction::kDown, leaves_map);
  return std::ranges::count_if(after, filters) == 1 && std::ranges::none_of(after, [&](const NodeBase* other) {
           return !is_remote_map(other) && other->life()->id() < taker.life()->id();
         });
}

std::optional<std::int64_t> rows_after(const NodeBase& node, std::int64_t entered) PENSTOCK_REQUIRES(shape_mutex()) {
  std::optional<std::int64_t> most;
  for (Upstreams* const inlet : dynamic_cast<const OutletBase&>(node).downstreams().inlets()) {
    std::optional<std::int64_t> own;
    if (auto* const map = dynamic_cast<RemoteMapNode*>(&inlet->node())) {
      own = rows_after(*map, entered - map->filtered_in_blocks().count());
    } else if (auto* const gather = dynamic_cast<Gather*>(&inlet->node());
               gather != nullptr && gather->meter() != nullptr) {
      const NodeMeter::Figures left = gather->meter()->figures();
      own = gather->is_unneeded()
                ? 0
                : entered - gather->filtered_rows() - static_cast<std::int64_t>(left.emitted + left.failed);
    }
    if (!own) return std::nullopt;
    most = std::max(most.value_or(0), *own);
  }
  return most;
}

}  // namespace

void FilteredRows::report(const NodeBase& taker, NodeReport& report) const {
  shape_mutex().assume_held();
  if (count() > 0 && counts_filtered_rows(taker)) report.rows.filtered = count();
}

std::optional<std::int64_t> rows_before_gather(const NodeBase& scatter) {
  if (scatter.meter() == nullptr) return std::nullopt;
  const NodeMeter::Figures figures = scatter.meter()->figures();
  return rows_after(scatter, static_cast<std::int64_t>(figures.taken - figures.failed));
}

}  // namespace penstock::detail
