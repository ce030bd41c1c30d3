// Nodes store an event time as EventNanos: the nanoseconds since 1970 in 64 bits. These functions convert, format and
// add such times without an overflow. The smallest value, kUntimed, means "no time". The largest one, kEndOfTime, is
// the watermark at the end of a stream.
#pragma once

#include <chrono>
#include <string>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock::detail {

// Returns the sum, or kUntimed or kEndOfTime if it is out of range.
inline EventNanos time_plus(EventNanos time, std::int64_t nanoseconds) {
  EventNanos sum = 0;
  if (__builtin_add_overflow(time, nanoseconds, &sum)) return nanoseconds > 0 ? kEndOfTime : kUntimed;
  return sum;
}

inline EventTime event_time_of(EventNanos time) { return EventTime(Duration(time)); }

// Returns a text such as 2026-03-04T10:20:30.5Z.
std::string text_of_time(EventNanos time);

// Throws the Error for a time that is out of range.
[[noreturn]] void refuse_time(double seconds);

// Converts a time, and rounds it down. Returns kUntimed if it is outside of the years 1678 to 2261.
template <class Unit>
EventNanos nanos_if_valid(std::chrono::sys_time<Unit> time) {
  constexpr double kMostSeconds = 9.2233e9;
  const double seconds = std::chrono::duration<double>(time.time_since_epoch()).count();
  if (!(seconds > -kMostSeconds && seconds < kMostSeconds)) return kUntimed;
  return std::chrono::floor<Duration>(time.time_since_epoch()).count();
}

// Does the same, but throws Error for such a time.
template <class Unit>
EventNanos nanos_of(std::chrono::sys_time<Unit> time) {
  const EventNanos nanos = nanos_if_valid(time);
  if (nanos == kUntimed) [[unlikely]]
    refuse_time(std::chrono::duration<double>(time.time_since_epoch()).count());
  return nanos;
}

}  // namespace penstock::detail
