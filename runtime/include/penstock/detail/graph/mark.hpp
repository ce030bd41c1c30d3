// A signal that travels through a graph behind the elements that came before it.
#pragma once

#include <cstdint>

#include "penstock/detail/graph/stamp.hpp"

namespace penstock::detail {

// Downstreams and Upstreams pass marks from node to node. A node that queues elements keeps marks in a Backlog, or in
// its own queue if several threads use that. All of them pass on every kind, so a new kind needs code only where it has
// rules of its own.
struct Mark {
  enum class Kind : std::uint8_t {
    kEnd,        // of the stream
    kWatermark,  // all elements before `time` have come: see runtime/graph/watermarks.cpp
    kCut,        // of the snapshot whose number is in `time`: see runtime/persist/participant.hpp
    kProbe,      // waits in one node, and is not passed on: see runtime/graph/probe.hpp
  };

  Kind kind = Kind::kEnd;
  EventNanos time = kUntimed;

  static Mark watermark(EventNanos time) { return {Kind::kWatermark, time}; }
  static Mark cut(std::int64_t snapshot) { return {Kind::kCut, snapshot}; }
  static Mark probe() { return {Kind::kProbe, 0}; }
  // Nodes emit their elements for it as they do for the end, without waiting for a timer.
  static Mark hurrying_probe() { return {Kind::kProbe, 1}; }
  bool hurries() const { return is_end() || (is_probe() && time != 0); }
  bool is_probe() const { return kind == Kind::kProbe; }
  bool is_end() const { return kind == Kind::kEnd; }
  bool is_watermark() const { return kind == Kind::kWatermark; }
  bool is_cut() const { return kind == Kind::kCut; }
};

inline constexpr Mark kEndMark{Mark::Kind::kEnd};

}  // namespace penstock::detail
