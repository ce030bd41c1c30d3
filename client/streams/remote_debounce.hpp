// The debounce() of a distributed stream. The emit() of a local debounce() never waits, but that of a scatter() waits
// at the in-flight limit, in which the element that debounce() keeps counts too. Such a wait looks like the end of a
// burst, so more elements pass than in a local stream. This node notices that, and warns.
#pragma once

#include <utility>

#include "client/log.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/in_order.hpp"
#include "penstock/detail/remote_stream.hpp"
#include "penstock/nodes/debounce.hpp"

namespace penstock::detail {

// Works like the local node, and logs one warning if the in-flight limit has caused a quiet interval.
class RemoteDebounceNode final : public DebounceNode<RemoteElement> {
 public:
  // `results` is the queue in which the elements wait for the functions before this node, or null if there is none.
  RemoteDebounceNode(NodeContext context, Duration interval, const LoopRef& loop, const InOrder* results)
      : DebounceNode(std::move(context), interval, loop), results_(results) {}

 private:
  void before_emit() override {
    if (has_warned_) return;
    bool is_held_back = false;
    each_scatter_before(*this, [&](Scatter& scatter) { is_held_back = is_held_back || scatter.gate()->holds_back(); });
    // While a function is still working on the next element, a local stream would be quiet too.
    if (!is_held_back || (results_ != nullptr && results_->in_flight() > 0)) return;
    has_warned_ = true;
    client::log().warn(
        "'{}' emits an element although the next one has arrived, because that one waits at the in-flight limit. "
        "Raise max_in_flight and max_in_flight_bytes, or call debounce() before scatter() or after gather()",
        name());
  }

  const InOrder* const results_;
  bool has_warned_ = false;
};

}  // namespace penstock::detail
