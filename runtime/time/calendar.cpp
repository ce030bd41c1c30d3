// Computes the bounds of windows that follow the calendar: windows of months, and windows in a time zone whose clocks
// change. It also checks their sizes, offsets and zones, which the user passes to tumbling() or hopping().
#include "runtime/time/calendar.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string_view>

#include "absl/time/civil_time.h"
#include "penstock/detail/utf8.hpp"
#include "penstock/log.hpp"
#include "penstock/saved_state.hpp"

namespace penstock {

void ZoneName::refuse(const char* text, std::size_t size) {
  const std::string advice = ". Use a name of the IANA database, such as Europe/Berlin";
  if (text == nullptr) throw Error("the name of a time zone is a null pointer" + advice);
  throw Error("the name of the time zone \"" + detail::printable({text, sizeof text_}) + "...\" is too long: it has " +
              std::to_string(size) + " bytes" + advice);
}

}  // namespace penstock

namespace penstock::detail {
namespace {

constexpr std::int64_t kSecondNanos = 1'000'000'000;
constexpr Duration kPlainDay = std::chrono::days{1};
constexpr Duration kAverageMonth = std::chrono::months{1};
constexpr Duration kShortestMonth = std::chrono::days{28};
// In a time zone, steps up to this length count elapsed time, and longer steps follow the local clock. See Unit.
constexpr Duration kLongestElapsedStep = std::chrono::hours{1};
// This limit is far beyond EventTime, and far from an overflow. Only the numbers in a damaged state file reach it.
constexpr std::int64_t kFarthestMonth = std::int64_t{12} * 2000;
constexpr std::int64_t kFarthestSecond = kFarthestMonth * (kAverageMonth.count() / kSecondNanos);

// Divides and rounds down, also for times before 1970, which are negative.
WideNanos floor_quotient(WideNanos value, std::int64_t divisor) {
  return value / divisor - (value % divisor < 0 ? 1 : 0);
}

std::int64_t whole_seconds_of(WideNanos time) {
  return static_cast<std::int64_t>(
      std::clamp<WideNanos>(floor_quotient(time, kSecondNanos), -kFarthestSecond, kFarthestSecond));
}

struct MonthsAndRest {
  std::int64_t months;
  Duration rest;
};

// Splits a duration into whole months and a rest that is a multiple of `unit`, or returns nothing.
//
// std::chrono turns a sum such as months(3) + days(5) into seconds, with 30.436875 days for each month. The months can
// be recovered, because `unit` is a multiple of a quarter of an hour, and no number of such months below 50 is.
std::optional<MonthsAndRest> split_months(Duration time, Duration unit) {
  constexpr std::int64_t kAmbiguous = 50;
  const std::int64_t near = time / kAverageMonth;
  for (const std::int64_t months : {near - 1, near, near + 1}) {
    const Duration rest = time - months * kAverageMonth;
    if (months == 0 || months <= -kAmbiguous || months >= kAmbiguous) continue;
    if (std::chrono::abs(rest) < kShortestMonth && rest % unit == Duration::zero()) return MonthsAndRest{months, rest};
  }
  return std::nullopt;
}

// Returns the number of calendar months in an interval, or 0 if it has a fixed length.
std::int64_t months_in(const std::string& subject, Interval time) {
  if (time == Interval::kLongest) return 0;
  const bool is_whole = time % kAverageMonth == Duration::zero();
  if (!is_whole && (time.is_in_months() || split_months(time, kPlainDay))) {
    throw Error(subject + " is " + std::to_string(time / std::chrono::seconds{1}) +
                " s, which contains a part of a month. Use either whole months, or only days and shorter units");
  }
  return time.is_in_months() ? time / kAverageMonth : 0;
}

// Splits the offset of windows of months into whole months and a rest. Throws Error if that is not possible.
MonthsAndRest offset_of_months(const std::string& call, Interval offset) {
  if (offset % kAverageMonth == Duration::zero()) return {offset / kAverageMonth, {}};
  if (!offset.is_in_months()) {
    if (const auto sum = split_months(offset, std::chrono::minutes{15})) return *sum;
    if (std::chrono::abs(Duration(offset)) < kShortestMonth) return {0, offset};
  }
  throw Error(call + "the offset is " + std::to_string(offset / std::chrono::seconds{1}) +
              " s, which does not fit windows of months. Use whole months, less than 28 days, or a sum such as "
              "months(3) + days(5) + 6h");
}

// Rejects names that Abseil would accept, but that are no zones: the paths of files, and "localtime", which differs
// between machines and falls back to UTC.
bool is_name_of_zone(std::string_view name) {
  constexpr std::string_view kAllowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-";
  return name.find_first_not_of(kAllowed) == std::string_view::npos && !name.starts_with('/') && name != "localtime";
}

absl::TimeZone zone_named(const std::string& call, const std::string& name) {
  absl::TimeZone zone = absl::UTCTimeZone();
  if (name.empty() || (is_name_of_zone(name) && absl::LoadTimeZone(name, &zone))) return zone;
  const std::string subject = call + "the time zone \"" + printable(name) + "\"";
  // Each database has this zone, so its absence tells a missing database from a wrong name.
  if (!absl::LoadTimeZone("Europe/Berlin", &zone)) {
    throw Error(subject +
                " cannot be loaded, because the time zone database is missing. Install tzdata, or set TZDIR to its "
                "folder");
  }
  throw Error(subject + " is unknown. Use a name of the IANA database, such as Europe/Berlin");
}

std::string text_of_months(std::int64_t months) {
  return std::to_string(months) + (months == 1 ? " calendar month" : " calendar months");
}

}  // namespace

std::shared_ptr<const CalendarGrid> CalendarGrid::if_needed(const std::string& call, Interval size, Interval step,
                                                            const EventWindowOptions& options) {
  const std::int64_t size_months = months_in(call + "the size", size);
  const std::int64_t step_months = months_in(call + "the step", step);
  if ((size_months == 0) != (step_months == 0)) {
    throw Error(call +
                (size_months == 0 ? "the step is in months, but the size" : "the size is in months, but the step") +
                " is not. Give both in months or years, or both in days or shorter units");
  }
  CalendarGrid made;
  if (options.zone.name() != "UTC") made.zone_name_ = options.zone.name();
  made.zone_ = zone_named(call, made.zone_name_);
  // Windows of months always need the calendar. Windows of shorter units need it only in a zone other than UTC.
  if (size_months > 0) {
    const MonthsAndRest offset = offset_of_months(call, options.offset);
    made.size_ = size_months;
    made.step_ = step_months;
    made.offset_months_ = offset.months;
    made.offset_nanos_ = offset.rest.count();
    return std::make_shared<const CalendarGrid>(std::move(made));
  }

  if (options.offset.is_in_months() && options.offset != Duration::zero())
    throw Error(call + "the offset is in months, but the size is not. Give the offset in days or shorter units");
  if (size % kAverageMonth == Duration::zero()) {
    log(LogLevel::kWarning, "stream",
        call +
            "the size is a multiple of the average month, 30.436875 days, so the windows do not follow the calendar. "
            "For calendar months, pass std::chrono::months or years without converting them to another unit");
  }
  if (made.zone_name_.empty()) return nullptr;
  made.unit_ = step <= kLongestElapsedStep ? Unit::kElapsedTime : Unit::kLocalTime;
  made.size_ = size.count();
  made.step_ = step.count();
  made.offset_nanos_ = options.offset.count();
  return std::make_shared<const CalendarGrid>(std::move(made));
}

WideNanos CalendarGrid::utc_offset_at(WideNanos time) const {
  return WideNanos{zone_.At(absl::FromUnixSeconds(whole_seconds_of(time))).offset} * kSecondNanos;
}

// Converts a local time to UTC. A repeated local time counts when it first occurs. A skipped one counts when the clock
// jumps over it.
WideNanos CalendarGrid::when_clock_reaches(WideNanos local) const {
  const std::int64_t seconds = whole_seconds_of(local);
  const absl::TimeZone::TimeInfo found = zone_.At(absl::CivilSecond(1970) + seconds);
  if (found.kind == absl::TimeZone::TimeInfo::SKIPPED)
    return WideNanos{absl::ToUnixSeconds(found.trans)} * kSecondNanos;
  return local + WideNanos{absl::ToUnixSeconds(found.pre) - seconds} * kSecondNanos;
}

// Returns the time in UTC of a bound. `units` counts months or nanoseconds since 1970, without the offset.
WideNanos CalendarGrid::bound(WideNanos units) const {
  if (unit_ == Unit::kLocalTime) return when_clock_reaches(units + offset_nanos_);
  if (unit_ == Unit::kMonths) {
    const WideNanos months = std::clamp<WideNanos>(units + offset_months_, -kFarthestMonth, kFarthestMonth);
    const absl::CivilSecond first = absl::CivilMonth(1970) + static_cast<std::int64_t>(months);
    return when_clock_reaches(WideNanos{first - absl::CivilSecond(1970)} * kSecondNanos + offset_nanos_);
  }
  // Each step of UTC contains exactly one bound, whatever the local clock does.
  // So the shift from UTC is reduced to its remainder within one step.
  const WideNanos shift = offset_nanos_ - utc_offset_at(units);
  return units + shift - floor_quotient(shift, step_) * step_;
}

WideNanos CalendarGrid::start(WideNanos window) const { return bound(window * step_); }

WideNanos CalendarGrid::end(WideNanos window) const {
  const std::int64_t rest = size_ % step_;
  if (unit_ != Unit::kElapsedTime || rest == 0) return bound(window * step_ + size_);
  // A change of the clocks can shorten a step to less than the rest.
  const WideNanos last = window + size_ / step_;
  return std::min(start(last) + rest, start(last + 1));
}

// Estimates the inverse of bound().
WideNanos CalendarGrid::units_near(EventNanos time) const {
  if (unit_ == Unit::kElapsedTime) return time;
  const WideNanos local = time + utc_offset_at(time) - offset_nanos_;
  if (unit_ == Unit::kLocalTime) return local;
  return absl::CivilMonth(absl::CivilSecond(1970) + whole_seconds_of(local)) - absl::CivilMonth(1970) - offset_months_;
}

// This function and the next begin with an estimate, and correct it by comparing the real bounds.
WideNanos CalendarGrid::first_window_at(EventNanos time) const {
  WideNanos window = floor_quotient(units_near(time) - size_, step_) + 1;
  while (end(window) <= time) ++window;
  while (end(window - 1) > time) --window;
  return window;
}

WideNanos CalendarGrid::last_window_at(EventNanos time) const {
  WideNanos window = floor_quotient(units_near(time), step_);
  while (start(window) > time) --window;
  while (start(window + 1) <= time) ++window;
  return window;
}

void CalendarGrid::check_resolution(const char* kind, NodeBase& upstream) const {
  if (unit_ == Unit::kMonths) {
    require_times(kind, upstream, {{"a day", kPlainDay}});
  } else {
    require_times(kind, upstream, {{"the size", Duration(size_)}, {"the step", Duration(step_)}});
  }
  require_times(kind, upstream, {{"offset", Duration(offset_nanos_)}});
  // Only the offsets from 2000 to 2040 are checked, because most zones once had an offset with odd seconds. Windows of
  // that early time are emitted with the next watermark.
  std::set<int> offsets;
  for (absl::CivilMonth month(2000); month < absl::CivilMonth(2040); ++month)
    offsets.insert(zone_.At(absl::FromCivil(month, absl::UTCTimeZone())).offset);
  for (const int offset : offsets)
    require_times(kind, upstream, {{"the difference between the zone and UTC", std::chrono::seconds{offset}}});
}

// The settings have the names of those of fixed windows, so that persist() compares them with a file that has such
// windows.
void CalendarGrid::saves(SavedState& saved) const {
  const auto text_of = [this](std::int64_t units) {
    return unit_ == Unit::kMonths ? text_of_months(units) : std::to_string(units);
  };
  saved.setting("size in ns", text_of(size_) + (zone_name_.empty() ? "" : " in the zone " + zone_name_));
  saved.setting("step in ns", text_of(step_));
  saved.setting("offset in ns",
                std::to_string(offset_nanos_) + (offset_months_ == 0 ? "" : " and " + text_of_months(offset_months_)));
}

}  // namespace penstock::detail
