#include "client/streams/remote_rows.hpp"

#include <algorithm>

#include "client/streams/remote_nodes.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "runtime/graph/topology/edges.hpp"

namespace penstock::detail {
namespace {

std::optional<std::int64_t> rows_after(const NodeBase& node, std::int64_t entered) PENSTOCK_REQUIRES(shape_mutex()) {
  std::optional<std::int64_t> most;
  for (Upstreams* const inlet : inlets_after(node)) {
    std::optional<std::int64_t> own;
    if (auto* const map = dynamic_cast<RemoteMapNode*>(&inlet->node())) {
      own = rows_after(*map, entered - map->filtered_in_blocks().count());
    } else if (auto* const gather = dynamic_cast<Gather*>(&inlet->node());
               gather != nullptr && gather->meter() != nullptr) {
      const NodeFigures left = gather->meter()->figures();
      own = gather->is_unneeded() ? 0
                                  : entered - gather->filtered_rows() - gather->repeated_errors() -
                                        static_cast<std::int64_t>(left.emitted + left.failed);
    }
    if (!own) return std::nullopt;
    most = std::max(most.value_or(0), *own);
  }
  return most;
}

}  // namespace

void FilteredRows::report(NodeReport& report) const {
  report.rows.filtered = count();
  report.takes_results = true;
}

std::optional<std::int64_t> rows_before_gather(const NodeBase& scatter) {
  if (scatter.meter() == nullptr) return std::nullopt;
  const NodeFigures figures = scatter.meter()->figures();
  return rows_after(scatter, static_cast<std::int64_t>(figures.taken - figures.failed));
}

}  // namespace penstock::detail
