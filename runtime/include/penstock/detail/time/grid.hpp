// The bounds of tumbling and hopping windows. Window n starts at offset + n * step, unless a CalendarGrid decides.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "penstock/detail/time/timed_node.hpp"

namespace penstock::detail {

class CalendarGrid;

class Grid {
 public:
  // Throws Error for invalid arguments, or if the elements of `upstream` have no times.
  Grid(const char* its_kind, NodeBase& upstream, Interval its_size, Interval its_step,
       const EventWindowOptions& its_options);

  // The same without the checks of a stream, for a worker.
  Grid(const char* its_kind, Interval its_size, Interval its_step, const EventWindowOptions& its_options);
  Grid(const Grid& other);
  Grid& operator=(const Grid& other);
  ~Grid();

  // Empty if first > last.
  struct Numbers {
    std::int64_t first;
    std::int64_t last;
  };
  // The times from `from` to before `to` are in the same windows.
  struct Slice {
    bool contains(EventNanos time) const { return time >= from && time < to; }

    Numbers windows = {0, -1};
    EventNanos from = 0;
    EventNanos to = 0;
  };
  Slice slice_at(EventNanos time) const;
  // The first watermark after this one at which early results are due, or kEndOfTime.
  EventNanos next_early(EventNanos watermark) const;
  // The same for any results.
  EventNanos next_due(EventNanos watermark) const;
  EventNanos start(std::int64_t window) const;
  EventNanos end(std::int64_t window) const;
  bool overlaps() const { return size > step; }
  void saves(SavedState& saved) const;

  const char* kind;
  Interval size;
  Interval step;
  EventWindowOptions options;

 private:
  Numbers windows_at(EventNanos time) const;

  std::shared_ptr<const CalendarGrid> calendar_;  // null for windows of a fixed size in UTC
};

// The addresses of windows. They have no type, so that all nodes share this code.
using WindowList = std::vector<void*>;
WindowList window_list(std::size_t size);
WindowList take_windows(WindowList& list);
void append_window(WindowList& list, void* window);
void erase_window(WindowList& list, void* window);

// Returns the indexes in the order of their times, or none if the times are sorted already.
std::vector<std::size_t> order_of_times(const std::vector<EventNanos>& times);

// The errors of windows whose aggregate has thrown. Such a window has no result.
class FailedWindows {
 public:
  FailedWindows();
  ~FailedWindows();
  // Call it in the handler of the exception.
  void add(const Token& window, const Token& slice, EventNanos time);
  void give_up(NodeBase& node, Delivery& delivery);

 private:
  struct Failure;
  std::vector<Failure> all_;
};

// Throws Unavailable.
[[noreturn]] void refuse_other_bounds(const NodeBase& node);

// The arguments of session().
struct Gap {
  // Throws like Grid.
  Gap(NodeBase& upstream, Interval gap, const SessionOptions& its_options);

  std::int64_t length;
  SessionOptions options;
};

}  // namespace penstock::detail
