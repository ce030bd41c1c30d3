// Arithmetic of event times, which saturates.
#pragma once

#include <chrono>
#include <string>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock::detail {

inline EventNanos time_plus(EventNanos time, std::int64_t nanoseconds) {
  EventNanos sum = 0;
  if (__builtin_add_overflow(time, nanoseconds, &sum)) return nanoseconds > 0 ? kEndOfTime : kUntimed;
  return sum;
}

inline EventTime event_time_of(EventNanos time) { return EventTime(Duration(time)); }

// Returns a text such as 2026-03-04T10:20:30.5Z.
std::string text_of_time(EventNanos time);

[[noreturn]] void refuse_time(double seconds);

// Throws Error if the time is out of range.
template <class Unit>
EventNanos nanos_of(std::chrono::sys_time<Unit> time) {
  constexpr double kMostSeconds = 9.2233e9;
  const double seconds = std::chrono::duration<double>(time.time_since_epoch()).count();
  if (!(seconds > -kMostSeconds && seconds < kMostSeconds)) [[unlikely]]
    refuse_time(seconds);
  return std::chrono::floor<Duration>(time.time_since_epoch()).count();
}

}  // namespace penstock::detail
