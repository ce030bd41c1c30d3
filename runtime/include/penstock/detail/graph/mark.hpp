// A *mark* is a signal that travels through a graph after the elements that came before it: the end, a watermark, the
// barrier of a snapshot, or a probe.
//
// Downstreams and Upstreams pass marks from node to node, and mark_now() gives them to a node. All queues pass on marks
// of any kind, as tests/runtime/mark_test.cpp shows. A new kind needs code only where it has rules of its own:
// - when it passes an input with several upstreams, a cycle or a join: graph/watermarks.cpp, graph/downstreams.cpp,
//   detail/nodes/joins/port.hpp
// - whether waiting marks merge: graph/backlog.cpp
// - whether its sender waits while it is put in order before a join: graph/sequence/sequencer.cpp
// - whether it waits for unfinished batches, windows and tuples, which have no Backlog: the node's header
// - whether it reaches dead-letter streams: graph/node.cpp
// - whether it waits for a sink's confirmations: detail/nodes/sending_sink.hpp
// - whether results in another order may overtake it: client/streams/ordered_queue.cpp
#pragma once

#include <cstdint>

#include "penstock/detail/graph/stamp.hpp"

namespace penstock::detail {

// One mark, as a plain value. A node that queues elements keeps marks in a Backlog, or in its own queue if several
// threads use that.
struct Mark {
  enum class Kind : std::uint8_t {
    kEnd,        // the stream has ended
    kWatermark,  // all elements before `time` have come: see runtime/graph/watermarks.cpp
    kBarrier,    // belongs to the snapshot whose number is in `time`: see runtime/persist/node_snapshotter.hpp
    kProbe,      // waits in one node, and is not passed on: see runtime/graph/probe.hpp
  };

  Kind kind = Kind::kEnd;
  EventNanos time = kUntimed;

  static Mark watermark(EventNanos time) { return {Kind::kWatermark, time}; }
  static Mark barrier(std::int64_t snapshot) { return {Kind::kBarrier, snapshot}; }
  static Mark probe() { return {Kind::kProbe, 0}; }
  // Returns a probe that *hurries*: nodes emit their queued elements for it without waiting for a timer, as they do for
  // the end. The end of a cycle begins with such a probe.
  static Mark hurrying_probe() { return {Kind::kProbe, 1}; }
  bool hurries() const { return is_end() || (is_probe() && time != 0); }
  bool is_probe() const { return kind == Kind::kProbe; }
  bool is_end() const { return kind == Kind::kEnd; }
  bool is_watermark() const { return kind == Kind::kWatermark; }
  bool is_barrier() const { return kind == Kind::kBarrier; }
};

inline constexpr Mark kEndMark{Mark::Kind::kEnd};

}  // namespace penstock::detail
