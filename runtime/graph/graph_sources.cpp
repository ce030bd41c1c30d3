// Acts on all sources of a graph together: it stops them after an error, starts them again, and keeps them level while
// run() starts one after the other.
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

JointStart::JointStart(const std::vector<NodePtr>& nodes) {
  std::vector<std::shared_ptr<SourceThrottle>> throttles;
  for (const NodePtr& node : nodes) {
    const SourceControl* const source = node->as_source();
    if (source == nullptr || source->is_running()) continue;
    // A throttle lets other code pause a source. It is null if the source cannot be paused.
    auto throttle = source->throttle();
    if (throttle && throttle->kind() != SourceThrottle::Kind::kRange) {
      throttles.push_back(std::move(throttle));
    } else if (node->loop() == nullptr) {
      return;  // such a source emits all of its elements within start(), and the others must not wait for that
    }
  }
  if (throttles.size() < 2) return;  // a single source cannot get ahead of another
  paused_ = std::move(throttles);
  for (const auto& throttle : paused_) throttle->pause();
}

JointStart::~JointStart() {
  for (const auto& throttle : paused_) throttle->resume();
}

}  // namespace penstock::detail
