// A signal that travels through a graph behind the elements that came before it.
#pragma once

#include <cstdint>

namespace penstock::detail {

// Downstreams and Upstreams pass marks from node to node. A node that queues elements keeps marks in a Backlog, or in
// its own queue if several threads use that. All of them pass on every kind, so a new kind needs code only where it has
// rules of its own.
struct Mark {
  enum class Kind : std::uint8_t {
    kEnd,  // of the stream
  };

  Kind kind = Kind::kEnd;

  bool is_end() const { return kind == Kind::kEnd; }
};

inline constexpr Mark kEndMark{Mark::Kind::kEnd};

}  // namespace penstock::detail
