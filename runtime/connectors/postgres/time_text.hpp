// PostgreSQL's text for times and intervals. All numbers are nanoseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/formats/numbers.hpp"

namespace penstock::postgres {

inline constexpr std::int64_t kDayNanoseconds = 86'400'000'000'000;

// The smallest step of a type with this modifier. It is 0 for an interval that has only years or months.
std::int64_t resolution_of_timestamp(int modifier);
std::int64_t resolution_of_interval(int modifier);

struct LocalTime {
  detail::WideInteger clock = 0;   // since 1970
  detail::WideInteger offset = 0;  // from UTC
};
// Takes a date or a timestamp in the style ISO, or from JSON. Returns nothing for infinity.
std::optional<LocalTime> parse_timestamp(std::string_view text);

// Takes the style "postgres". Returns nothing if the interval has months or is infinite.
std::optional<detail::WideInteger> parse_interval(std::string_view text);
// The text has the same meaning in each style.
void write_interval(detail::WideInteger length, bool uses_days, std::string& out);

}  // namespace penstock::postgres
