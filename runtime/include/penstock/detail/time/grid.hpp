// The bounds of tumbling and hopping windows. Window n starts at offset + n * step.
#pragma once

#include <cstdint>

#include "penstock/detail/time/timed_node.hpp"

namespace penstock::detail {

class Grid {
 public:
  // Throws Error for invalid arguments, or if the elements of `upstream` have no times.
  Grid(const char* its_kind, NodeBase& upstream, Interval size, Interval step, const EventWindowOptions& its_options);

  // Empty if first > last.
  struct Numbers {
    std::int64_t first;
    std::int64_t last;
  };
  Numbers windows_at(EventNanos time) const;
  EventNanos start(std::int64_t window) const;
  EventNanos end(std::int64_t window) const;
  bool overlaps() const { return size_ > step_; }
  void saves(SavedState& saved) const;

  const char* kind;
  EventWindowOptions options;

 private:
  std::int64_t size_;
  std::int64_t step_;
};

// The arguments of session().
struct Gap {
  // Throws like Grid.
  Gap(NodeBase& upstream, Interval gap, const SessionOptions& its_options);

  std::int64_t length;
  SessionOptions options;
};

}  // namespace penstock::detail
