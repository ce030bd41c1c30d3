// tumbling() and hopping() divide event time into numbered windows, which form a *grid*. Window n starts at offset + n
// * step, and lasts for the size. With a size of 10 s and a step of 5 s, the time 12 s is in window 1 (5 to 15 s) and
// in window 2 (10 to 20 s). For months and time zones, a CalendarGrid computes the bounds instead.
//
// After Grid, this file has the helpers of window nodes that need not be templates, and the arguments of session().
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "penstock/detail/time/timed_node.hpp"

namespace penstock::detail {

class CalendarGrid;

// Converts between event times and the numbers of windows, and holds the checked arguments of tumbling() or hopping().
// It has no state, so the client and its workers compute the same bounds from their own copies. All results saturate at
// the ends of the range of times.
class Grid {
 public:
  // Throws Error for invalid arguments, or if the elements of `upstream` have no times.
  Grid(const char* its_kind, NodeBase& upstream, Interval its_size, Interval its_step,
       const EventWindowOptions& its_options);

  // A worker has no stream, so this constructor checks only the arguments.
  Grid(const char* its_kind, Interval its_size, Interval its_step, const EventWindowOptions& its_options);
  Grid(const Grid& other);
  Grid& operator=(const Grid& other);
  ~Grid();

  // A range of windows that includes both ends. It is empty if first > last.
  struct Numbers {
    std::int64_t first;
    std::int64_t last;
  };
  // The times from `from` to before `to`, which are all in the same windows.
  struct Slice {
    bool contains(EventNanos time) const { return time >= from && time < to; }

    Numbers windows = {0, -1};
    EventNanos from = 0;
    EventNanos to = 0;
  };
  Slice slice_at(EventNanos time) const;
  // Returns the first watermark after this one at which the option early_every asks for the results of open windows.
  // Without that option, it returns kEndOfTime.
  EventNanos next_early(EventNanos watermark) const;
  // Returns the first watermark after this one at which any results are due.
  EventNanos next_due(EventNanos watermark) const;
  EventNanos start(std::int64_t window) const;
  EventNanos end(std::int64_t window) const;
  bool overlaps() const { return size > step; }
  // Whether the windows are tumbling, and all have the same length.
  bool is_regular() const { return !calendar_ && size.count() == step.count(); }
  void saves(SavedState& saved) const;

  const char* kind;  // This is "tumbling" or "hopping", for messages.
  Interval size;
  Interval step;
  EventWindowOptions options;

 private:
  Numbers windows_at(EventNanos time) const;

  // Windows of a fixed size in UTC have no calendar.
  std::shared_ptr<const CalendarGrid> calendar_;
};

// The addresses of windows. The pointers have no type, and the functions below are not inline, so that a program need
// not compile this code for each type of window.
using WindowList = std::vector<void*>;
WindowList window_list(std::size_t size);
WindowList take_windows(WindowList& list);
void append_window(WindowList& list, void* window);
void erase_window(WindowList& list, void* window);

// Returns the indexes in the order of their times, or none if the times are sorted already.
std::vector<std::size_t> order_of_times(const std::vector<EventNanos>& times);

// Collects the errors of windows whose aggregate has thrown. Such a window has no result. The error policy may emit
// into the node, so the node calls give_up() only after it has finished its changes.
class FailedWindows {
 public:
  FailedWindows();
  ~FailedWindows();
  // Stores the present exception, with the tokens of the window and of the slice that could not be merged into it. Call
  // it in the handler of that exception.
  void add(const Token& window, const Token& slice, EventNanos time);
  // Passes the stored errors to the error policy of the node.
  void give_up(NodeBase& node, Delivery& delivery);

 private:
  struct Failure;
  std::vector<Failure> all_;
};

// Throws Unavailable, because a worker has put elements into other windows than the client would.
[[noreturn]] void refuse_other_bounds(const NodeBase& node);

// The checked arguments of session().
struct Gap {
  // Throws Error for invalid arguments, or if the elements of `upstream` have no times.
  Gap(NodeBase& upstream, Interval gap, const SessionOptions& its_options);

  std::int64_t length;
  SessionOptions options;
};

}  // namespace penstock::detail
