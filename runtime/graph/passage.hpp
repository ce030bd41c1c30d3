// The state of an inlet for retries, watermarks and cycles. Most inlets never need it. Use it on the node's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/shape_cache.hpp"
#include "runtime/graph/errors/attempts.hpp"

namespace penstock::detail {

struct InputTimes {
  struct Feeder {
    std::uint64_t node;
    EventNanos watermark;
  };

  // Follows changes of the graph.
  static InputTimes& of(Upstreams& inlet);
  // Null unless a watermark has come.
  static InputTimes* existing(const Upstreams& inlet);
  // Returns the smallest watermark of the feeders if it has advanced.
  std::optional<EventNanos> note(NodeBase& from, EventNanos watermark);
  EventNanos watermark_of(const NodeBase& from) const;
  // Tells the node the smallest watermark of its inputs, and passes its answer on.
  void tell(NodeBase& node, Delivery& delivery) const;
  // Passes a watermark that no emit() waits for. Until its results have been delivered, the next watermarks of the node
  // make their emit() wait.
  static void pass_detached(NodeBase& node, absl::FunctionRef<void(Delivery&)> pass);

  EventNanos entered = kUntimed;  // it may still wait for retries
  EventNanos arrived = kUntimed;
  std::size_t detached = 0;
  std::vector<Delivery> waiting;  // for the detached ones

 private:
  void refresh(Upstreams& inlet);

  ShapeWatch shape_;
  std::vector<Feeder> feeders_;     // that have times
  std::vector<Upstreams*> inputs_;  // of the node, that have times
  OutletBase* outlet_ = nullptr;
};

struct Upstreams::Passage {
  enum class Cycle : std::uint8_t { kOpen, kEnding, kEnded };

  bool retries() const { return attempts && attempts->busy(); }

  std::optional<Attempts> attempts;
  std::optional<InputTimes> times;
  // See cycle_end.hpp.
  std::uint64_t returns = 0;  // the elements and cuts that have come through an edge that closes a cycle
  Cycle cycle = Cycle::kOpen;
};

}  // namespace penstock::detail
