// Converts between nanoseconds and PostgreSQL's texts for times and intervals, for members that are time points or
// durations. It also tells how precise a column of such a type is, so that the sink can warn of rounding.
#include "runtime/connectors/postgres/time_text.hpp"

#include <charconv>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"

namespace penstock::postgres {
namespace {

constexpr std::int64_t kSecondNanoseconds = 1'000'000'000;
constexpr std::int64_t kMinuteNanoseconds = 60 * kSecondNanoseconds;
constexpr std::int64_t kHourNanoseconds = 60 * kMinuteNanoseconds;

// Removes the prefix if the text begins with it, and returns whether it did.
bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// Parses and removes the integer at the beginning of the text. Returns 0 if there is none.
std::int64_t take_integer(std::string_view& text) {
  std::int64_t number = 0;
  text = {std::from_chars(text.begin(), text.end(), number).ptr, text.end()};
  return number;
}

// Parses and removes a text such as "-01:02:03.5" at the beginning of `text`. Each part is optional.
detail::WideInteger take_clock(std::string_view& text) {
  const bool is_negative = !take_prefix(text, "+") && take_prefix(text, "-");
  detail::WideInteger length = detail::WideInteger{take_integer(text)} * kHourNanoseconds;
  if (take_prefix(text, ":")) length += detail::WideInteger{take_integer(text)} * kMinuteNanoseconds;
  if (take_prefix(text, ":")) length += detail::WideInteger{take_integer(text)} * kSecondNanoseconds;
  std::int64_t step = kSecondNanoseconds;
  take_prefix(text, ".");
  for (; !text.empty() && absl::ascii_isdigit(static_cast<unsigned char>(text.front())); text.remove_prefix(1)) {
    step /= 10;
    length += detail::WideInteger{step} * (text.front() - '0');
  }
  return is_negative ? -length : length;
}

}  // namespace

std::int64_t resolution_of_timestamp(int modifier) {
  // The server keeps microseconds, which are 6 digits. Each digit that the modifier leaves out makes the step ten times
  // longer.
  std::int64_t step = 1000;
  for (int digits = modifier; digits >= 0 && digits < 6; ++digits) step *= 10;
  return step;
}

// The lower half of the modifier is the precision, and the upper half has a bit for each field.
std::int64_t resolution_of_interval(int modifier) {
  enum Bit : std::uint8_t { kDays = 19, kHours = 26, kMinutes = 27, kSeconds = 28 };
  const auto has = [modifier](Bit bit) { return (modifier >> bit & 1) != 0; };
  if (has(kSeconds)) return resolution_of_timestamp(modifier & 0xffff);
  if (has(kMinutes)) return kMinuteNanoseconds;
  if (has(kHours)) return kHourNanoseconds;
  return has(kDays) ? kDayNanoseconds : 0;
}

std::optional<LocalTime> parse_timestamp(std::string_view text) {
  const bool is_before_year_1 = text.ends_with(" BC");
  if (is_before_year_1) text.remove_suffix(3);
  const std::int64_t year = take_integer(text);
  const std::int64_t month = take_prefix(text, "-") ? take_integer(text) : 0;
  const std::int64_t day = take_prefix(text, "-") ? take_integer(text) : 0;
  // The year 1 BC has the number 0.
  const absl::CivilDay date(is_before_year_1 ? 1 - year : year, month, day);
  LocalTime time{detail::WideInteger{date - absl::CivilDay(1970)} * kDayNanoseconds};
  if (take_prefix(text, " ") || take_prefix(text, "T")) time.clock += take_clock(text);
  time.offset = take_clock(text);
  return text.empty() && day != 0 ? std::optional(time) : std::nullopt;
}

std::optional<detail::WideInteger> parse_interval(std::string_view text) {
  detail::WideInteger length = 0;
  // A space means that the text has a unit, as in "3 days 04:05:06". Only days have a fixed length.
  if (text.find(' ') != std::string_view::npos) {
    length = detail::WideInteger{take_integer(text)} * kDayNanoseconds;
    if (!take_prefix(text, " days") && !take_prefix(text, " day")) return std::nullopt;
    take_prefix(text, " ");
  }
  length += take_clock(text);
  return text.empty() ? std::optional(length) : std::nullopt;
}

void write_interval(detail::WideInteger length, bool uses_days, std::string& out) {
  const char* const sign = length < 0 ? "-" : "+";
  if (length < 0) length = -length;
  // This function removes the whole units from `length`, and returns their number.
  const auto take = [&length](std::int64_t unit) {
    const auto count = static_cast<std::int64_t>(length / unit);
    length %= unit;
    return count;
  };
  if (uses_days) absl::StrAppend(&out, sign, take(kDayNanoseconds), " days ");
  absl::StrAppend(&out, sign, take(kHourNanoseconds));
  absl::StrAppend(&out, ":", take(kMinuteNanoseconds));
  absl::StrAppend(&out, ":", take(kSecondNanoseconds));
  absl::StrAppend(&out, ".", absl::Dec(take(1000), absl::kZeroPad6));
}

}  // namespace penstock::postgres
