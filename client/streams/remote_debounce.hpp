// The debounce() of a distributed stream. The emit() of a local debounce() never waits, but that of a scatter() waits
// at the in-flight limit, in which the element that debounce() keeps counts too. Such a wait looks like the end of a
// burst, so more elements pass than in a local stream. This node notices that, and warns.
#pragma once

#include <algorithm>
#include <vector>

#include "client/log.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/in_order.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "penstock/nodes/debounce.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {

// Works like the local node, and logs one warning if the in-flight limit has caused a quiet interval.
class RemoteDebounceNode final : public DebounceNode<RemoteElement> {
 public:
  using DebounceNode::DebounceNode;

 private:
  // Returns whether only the limit keeps the next element away. While a function is still working on an element, a
  // local stream would be quiet too.
  bool is_held_back() {
    const auto is_scatter = [](NodeBase& each) { return each.facts().is_scatter; };
    const std::vector<NodePtr> before = nodes_before(node(), kOnlyStreams, is_scatter);
    const auto has_full_gate = [&](const NodePtr& each) {
      return is_scatter(*each) && static_cast<Scatter&>(*each).gate()->holds_back();
    };
    const auto awaits_results = [](const NodePtr& each) {
      const auto* const queue = dynamic_cast<const InOrder*>(each.get());
      return queue != nullptr && queue->in_flight() > 0;
    };
    return std::ranges::any_of(before, has_full_gate) && std::ranges::none_of(before, awaits_results);
  }

  void before_emit() override {
    if (has_warned_ || !is_held_back()) return;
    has_warned_ = true;
    client::log().warn(
        "'{}' emits an element although the next one has arrived, because that one waits at the in-flight limit. "
        "Raise max_in_flight and max_in_flight_bytes, or call debounce() before scatter() or after gather()",
        name());
  }

  bool has_warned_ = false;
};

}  // namespace penstock::detail
