// Months differ in their lengths, and so do the days of a time zone that changes its clocks. So Grid (grid.hpp) cannot
// compute the bounds of such windows by multiplying, and asks a CalendarGrid instead. For example, with tumbling
// windows of one month, window 0 is January 1970 and window 13 is February 1971.
//
// State files store the numbers of windows. So a number depends only on the date and time of its window, and not on how
// often the zone has changed its clocks before.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

// An integer in which calculations with times and numbers of windows cannot overflow.
__extension__ using WideNanos = __int128;

// Converts between the numbers of windows and their bounds, for windows of months or in a time zone. Grid asks it
// instead of multiplying. It is immutable, so copies of a Grid share it between threads.
class CalendarGrid {
 public:
  // Returns null if the windows have a fixed size in UTC. Throws Error for an unknown zone, or if months are mixed with
  // other units. `call` begins the message.
  static std::shared_ptr<const CalendarGrid> if_needed(const std::string& call, Interval size, Interval step,
                                                       const EventWindowOptions& options);

  // These return the bounds of a window, which may be outside of the range of EventTime. A later window never has
  // earlier bounds.
  WideNanos start(WideNanos window) const;
  WideNanos end(WideNanos window) const;
  // These return the first window that ends after `time`, and the last one that does not start after it.
  WideNanos first_window_at(EventNanos time) const;
  WideNanos last_window_at(EventNanos time) const;

  // Throws Error if the event times of `upstream` are too coarse to fall exactly on the bounds of the windows.
  void check_resolution(const char* kind, NodeBase& upstream) const;
  void saves(SavedState& saved) const;

 private:
  enum class Unit : std::uint8_t {
    kMonths,       // The bounds are the starts of months on the local clock, plus the offset.
    kLocalTime,    // The bounds are times on the local clock, so a day can have 23 or 25 hours.
    kElapsedTime,  // The zone only aligns the windows, so a repeated hour has its own windows.
  };

  CalendarGrid() = default;

  WideNanos bound(WideNanos units) const;
  WideNanos units_near(EventNanos time) const;
  WideNanos utc_offset_at(WideNanos time) const;
  WideNanos when_clock_reaches(WideNanos local) const;

  std::string zone_name_;  // It is empty for UTC.
  absl::TimeZone zone_;
  Unit unit_ = Unit::kMonths;
  // The size and the step count months for kMonths, and nanoseconds otherwise.
  std::int64_t size_ = 0;
  std::int64_t step_ = 0;
  std::int64_t offset_months_ = 0;
  std::int64_t offset_nanos_ = 0;
};

}  // namespace penstock::detail
