#include "runtime/graph/graph_sources.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "penstock/detail/graph/source_control.hpp"

namespace penstock::detail {

bool any_source_runs(Graph& graph) {
  return std::ranges::any_of(graph.nodes(), [](const NodePtr& node) {
    const auto* const source = node->as_source();
    return source != nullptr && source->is_running() && !node->life()->closed();
  });
}

void StoppedSources::stop_all(Graph& graph) {
  for (const NodePtr& node : graph.nodes()) {
    auto* const source = node->as_source();
    if (source == nullptr) continue;
    if (source->is_running()) ids_.insert(node->life()->id());
    source->stop_source();
  }
}

void StoppedSources::start_again(Graph& graph) {
  const std::set<std::uint64_t> ids = std::exchange(ids_, {});
  for (const NodePtr& node : graph.nodes()) {
    if (!ids.contains(node->life()->id()) || node->life()->closed()) continue;
    try {
      if (auto& source = *node->as_source(); !source.is_running()) source.start_source();
    } catch (...) {
      graph.report(std::current_exception());
    }
  }
}

}  // namespace penstock::detail
