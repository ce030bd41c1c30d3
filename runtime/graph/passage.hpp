// The state that an inlet needs only if its node retries elements, gets watermarks, or is part of a cycle. Most inlets
// need none of that, so the class of inlets, Upstreams, stays small and creates this *Passage* on first use. Use it on
// the node's thread only.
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

// The watermarks of one inlet. It keeps one for each *feeder*, which is a node with an edge to the inlet. The smallest
// of them is the inlet's watermark, which never decreases. The *inputs* are the inlets of the node, and the smallest of
// their watermarks is that of the node. So feeders are compared within one inlet, and inputs within one node.
// watermarks.cpp has the functions.
struct InputTimes {
  struct Feeder {
    // This is the id of the node's NodeLife.
    std::uint64_t node;
    EventNanos watermark;
  };

  // Returns the times of the inlet. It creates them at the first call, and updates the feeders if the graph has
  // changed.
  static InputTimes& of(Upstreams& inlet);
  // Returns null unless a watermark has come.
  static InputTimes* existing(const Upstreams& inlet);
  // Notes the watermark of one feeder. Returns the smallest watermark of the feeders if it has advanced, or else kUntimed.
  EventNanos note(NodeBase& from, EventNanos watermark);
  EventNanos watermark_of(const NodeBase& from) const;
  // Calls on_watermark() of the node with the smallest watermark of its inlets, and sends the watermark that this call
  // returns downstream.
  void tell(NodeBase& node, Delivery& delivery) const;
  // Calls `pass` with a new delivery, to pass a *detached* watermark on. Such a watermark has waited behind the node's
  // queued elements, without holding the emit() that brought it. It may close windows, whose results may have to wait
  // downstream, and that emit() cannot be slowed down any more. So until these results have been delivered, each later
  // emit() that advances the watermark of one of the node's inlets waits instead. That restores back-pressure.
  static void pass_detached(NodeBase& node, absl::FunctionRef<void(Delivery&)> pass);

  // A watermark first *enters* the inlet, and *arrives* at the node when the retries of earlier elements are over.
  // These two members have the latest watermark that has done so.
  EventNanos entered = kUntimed;
  EventNanos arrived = kUntimed;
  std::size_t detached = 0;       // the detached watermarks whose results have not been delivered yet
  std::vector<Delivery> waiting;  // the later emits, which wait until `detached` is 0

 private:
  // Finds the feeders and the inputs again, after an edge has changed.
  void refresh(Upstreams& inlet);

  ShapeWatch shape_;
  std::vector<Feeder> feeders_;  // the feeders of this inlet whose watermarks count, ordered by their ids
  // A binary tree with its root at index 1. The leaves are the watermarks of the feeders, and each other entry has the
  // smaller of its two children.
  std::vector<EventNanos> smallest_;
  std::vector<Upstreams*> inputs_;  // this inlet, and the node's other inlets whose elements can have times
  OutletBase* outlet_ = nullptr;    // It is null if no node after this one has a use for watermarks.
};

// The rarely needed state of an inlet, which Upstreams::passage() creates on demand.
struct Upstreams::Passage {
  // Says how far the end of a cycle through this inlet has got.
  enum class Cycle : std::uint8_t { kOpen, kEnding, kEnded };

  // Whether the node is retrying an element now, so that marks must wait.
  bool retries() const { return attempts && attempts->busy(); }

  std::optional<Attempts> attempts;
  std::optional<InputTimes> times;
  // The last two members serve the end of a cycle: see cycle_end.hpp.
  std::uint64_t returns = 0;  // the elements and barriers that have come through an edge that closes a cycle
  Cycle cycle = Cycle::kOpen;
};

inline InputTimes* InputTimes::existing(const Upstreams& inlet) {
  Upstreams::Passage* const passage = inlet.passage_if_any();
  return passage != nullptr && passage->times ? &*passage->times : nullptr;
}

inline InputTimes& InputTimes::of(Upstreams& inlet) {
  InputTimes* const known = existing(inlet);
  InputTimes& times = known != nullptr ? *known : inlet.passage().times.emplace();
  if (times.shape_.has_changed()) times.refresh(inlet);
  return times;
}

}  // namespace penstock::detail
