// Parses and writes PostgreSQL's text for times and intervals, such as "2026-01-31 12:00:00+01" and "3 days 04:05:06".
// from_postgres() and to_postgres() need that for members that are time points or durations. All times and lengths are
// in nanoseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/formats/numbers.hpp"

namespace penstock::postgres {

inline constexpr std::int64_t kDayNanoseconds = 86'400'000'000'000;

// These two functions return the smallest step of a column's type. `modifier` is PostgreSQL's code for the arguments of
// the type, such as the 3 of timestamp(3), or -1 if it has none. The step is 0 for an interval that has only years or
// months.
std::int64_t resolution_of_timestamp(int modifier);
std::int64_t resolution_of_interval(int modifier);

// Holds a time as a local clock shows it, and that clock's offset.
struct LocalTime {
  detail::WideInteger clock = 0;   // since 1970
  detail::WideInteger offset = 0;  // from UTC
};
// Parses a date or a timestamp in the style ISO, or from JSON. Returns nothing for infinity.
std::optional<LocalTime> parse_timestamp(std::string_view text);

// Parses an interval in the style "postgres". Returns nothing if the interval has months or is infinite.
std::optional<detail::WideInteger> parse_interval(std::string_view text);
// Appends a text that has the same meaning in each intervalstyle.
void write_interval(detail::WideInteger length, bool uses_days, std::string& out);

}  // namespace penstock::postgres
