// Tests windows that follow the calendar or a time zone. All times in this file are in UTC.
#include <cstdlib>
#include <iostream>

#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

using std::chrono::days;
using std::chrono::months;
using std::chrono::weeks;
using std::chrono::years;

constexpr EventWindowOptions kInBerlin{.zone = "Europe/Berlin"};

struct CalendarWindow : TimeCase {
  static EventTime utc(int year, unsigned month, unsigned day, Duration time = {}) {
    return std::chrono::sys_days(std::chrono::year(year) / std::chrono::month(month) / std::chrono::day(day)) + time;
  }
  static std::string minute_of(EventTime time) {
    return detail::text_of_time(time.time_since_epoch().count()).substr(0, 16);
  }
  static std::string line_of(const WindowResult<std::size_t>& window) {
    return minute_of(window.start) + " " + minute_of(window.end) + " " + std::to_string(window.value);
  }

  static Lines hopping(Interval size, Interval step, const EventWindowOptions& options,
                       std::initializer_list<EventTime> all, Interval resolution = 1ms) {
    const Stream<EventTime> times;
    Lines windows;
    times.event_time(std::identity(), {.resolution = resolution})
        .hopping(size, step, options)
        .count()
        .sink([&](const WindowResult<std::size_t>& window) { windows.push_back(line_of(window)); });
    for (const EventTime time : all) times.emit(time);
    times.close();
    return windows;
  }
  static Lines tumbling(Interval size, const EventWindowOptions& options, std::initializer_list<EventTime> all) {
    return hopping(size, size, options, all);
  }
  static std::string refusal(Interval size, Interval step, const EventWindowOptions& options = {},
                             Interval resolution = 1ms) {
    return error_of([&] { hopping(size, step, options, {}, resolution); });
  }
};

TEST_F(CalendarWindow, HasTheLengthOfItsMonthQuarterOrYear) {
  EXPECT_THAT(tumbling(months(1), {}, {utc(2024, 2, 1, -1ns), utc(2024, 2, 1), utc(2024, 3, 1, -1ns)}),
              ElementsAre("2024-01-01T00:00 2024-02-01T00:00 1", "2024-02-01T00:00 2024-03-01T00:00 2"));
  EXPECT_THAT(tumbling(months(3), {}, {utc(1969, 12, 31), utc(2026, 5, 5)}),
              ElementsAre("1969-10-01T00:00 1970-01-01T00:00 1", "2026-04-01T00:00 2026-07-01T00:00 1"));
  EXPECT_THAT(tumbling(years(1), {}, {utc(1900, 12, 31)}), ElementsAre("1900-01-01T00:00 1901-01-01T00:00 1"));
  EXPECT_THAT(tumbling(months(1), kInBerlin, {utc(2026, 2, 28, 23h)}),
              ElementsAre("2026-02-28T23:00 2026-03-31T22:00 1"));
  EXPECT_THAT(logged, IsEmpty());
}

TEST_F(CalendarWindow, HopsByMonthsAndByLocalDays) {
  const Lines of_years = hopping(years(1), months(1), {}, {utc(2026, 3, 15)});
  ASSERT_EQ(of_years.size(), 12U);
  EXPECT_EQ(of_years.front(), "2025-04-01T00:00 2026-04-01T00:00 1");
  EXPECT_EQ(of_years.back(), "2026-03-01T00:00 2027-03-01T00:00 1");
  const Lines of_weeks = hopping(days(7), days(1), kInBerlin, {utc(2026, 3, 29, 22h)});
  ASSERT_EQ(of_weeks.size(), 7U);
  EXPECT_EQ(of_weeks.front(), "2026-03-23T23:00 2026-03-30T22:00 1");
  EXPECT_EQ(of_weeks.back(), "2026-03-29T22:00 2026-04-05T22:00 1");
  EXPECT_THAT(hopping(months(1), years(1), {}, {utc(2026, 1, 31), utc(2026, 2, 1)}),
              ElementsAre("2026-01-01T00:00 2026-02-01T00:00 1"));
}

TEST_F(CalendarWindow, IsMovedByTheOffsetOnTheLocalClock) {
  EXPECT_THAT(tumbling(days(1), {.offset = 6h, .zone = "Europe/Berlin"}, {utc(2026, 3, 29, 3h), utc(2026, 3, 29, 4h)}),
              ElementsAre("2026-03-28T05:00 2026-03-29T04:00 1", "2026-03-29T04:00 2026-03-30T04:00 1"));
  EXPECT_THAT(tumbling(weeks(1), {.offset = days(4), .zone = "Europe/Berlin"}, {utc(2026, 10, 25)}),
              ElementsAre("2026-10-18T22:00 2026-10-25T23:00 1"));
  EXPECT_THAT(tumbling(years(1), {.offset = months(-3)}, {utc(2026, 9, 30)}),
              ElementsAre("2025-10-01T00:00 2026-10-01T00:00 1"));
  EXPECT_THAT(tumbling(years(1), {.offset = months(3) + days(5), .zone = "Europe/London"}, {utc(2026, 4, 5)}),
              ElementsAre("2025-04-05T23:00 2026-04-05T23:00 1"));
  EXPECT_THAT(tumbling(months(1), {.offset = days(24)}, {utc(2026, 3, 1)}),
              ElementsAre("2026-02-25T00:00 2026-03-25T00:00 1"));
}

TEST_F(CalendarWindow, StartsAtTheFirstOfARepeatedTimeAndAtTheJumpOverASkippedOne) {
  const EventWindowOptions at_half_past_two{.offset = 150min, .zone = "Europe/Berlin"};
  EXPECT_THAT(tumbling(24h, at_half_past_two, {utc(2026, 3, 29, 1h), utc(2026, 10, 25, 75min)}),
              ElementsAre("2026-03-29T01:00 2026-03-30T00:30 1", "2026-10-25T00:30 2026-10-26T01:30 1"));
  EXPECT_THAT(tumbling(days(1), {.zone = "America/Sao_Paulo"}, {utc(2017, 10, 15, 3h - 1ns), utc(2017, 10, 15, 3h)}),
              ElementsAre("2017-10-14T03:00 2017-10-15T03:00 1", "2017-10-15T03:00 2017-10-16T02:00 1"));
}

TEST_F(CalendarWindow, DoesNotExistForADayThatTheZoneHasSkipped) {
  EXPECT_THAT(tumbling(days(1), {.zone = "Pacific/Apia"}, {utc(2011, 12, 30, 10h - 1ns), utc(2011, 12, 30, 10h)}),
              ElementsAre("2011-12-29T10:00 2011-12-30T10:00 1", "2011-12-30T10:00 2011-12-31T10:00 1"));
}

TEST_F(CalendarWindow, OfAnHourIsAlignedToTheZoneAndKeepsItsLength) {
  EXPECT_THAT(tumbling(1h, {.zone = "Asia/Kolkata"}, {utc(2026, 1, 1)}),
              ElementsAre("2025-12-31T23:30 2026-01-01T00:30 1"));
  EXPECT_THAT(tumbling(1h, kInBerlin, {utc(2026, 10, 25, 30min), utc(2026, 10, 25, 90min)}),
              ElementsAre("2026-10-25T00:00 2026-10-25T01:00 1", "2026-10-25T01:00 2026-10-25T02:00 1"));
}

TEST_F(CalendarWindow, OfAnHourAbsorbsAChangeOfHalfAnHour) {
  const EventWindowOptions options{.zone = "Australia/Lord_Howe"};
  EXPECT_THAT(tumbling(1h, options, {utc(2026, 4, 4, 15h), utc(2026, 10, 3, 15h + 45min)}),
              ElementsAre("2026-04-04T14:00 2026-04-04T15:30 1", "2026-10-03T15:30 2026-10-03T16:00 1"));
  EXPECT_THAT(hopping(45min, 1h, options, {utc(2026, 10, 3, 15h + 45min), utc(2026, 10, 3, 16h)}),
              ElementsAre("2026-10-03T15:30 2026-10-03T16:00 1", "2026-10-03T16:00 2026-10-03T16:45 1"));
}

TEST_F(CalendarWindow, SaturatesAtTheEndsOfTime) {
  EXPECT_THAT(tumbling(years(1), {.zone = "Etc/GMT-1"}, {EventTime::min() + 100h, EventTime::max() - 100h}),
              ElementsAre("1677-09-21T00:12 1677-12-31T23:00 1", "2261-12-31T23:00 2262-04-11T23:47 1"));
}

TEST_F(CalendarWindow, IsEmittedAtItsEndAndRevisedDuringTheAllowedLateness) {
  const Stream<EventTime> times;
  const auto counts = times.event_time(std::identity()).tumbling(months(1), {.allowed_lateness = days(1)}).count();
  counts.sink([&](const WindowResult<std::size_t>& window) { lines.push_back(line_of(window)); });
  counts.late().sink([&](EventTime) { lines.emplace_back("late"); });
  times.emit(utc(2026, 3, 1, -1ms));
  EXPECT_THAT(lines, IsEmpty());
  for (const EventTime time : {utc(2026, 3, 1), utc(2026, 2, 1), utc(2026, 3, 2), utc(2026, 2, 1)}) times.emit(time);
  EXPECT_THAT(lines, ElementsAre("2026-02-01T00:00 2026-03-01T00:00 1", "2026-02-01T00:00 2026-03-01T00:00 2", "late"));
}

TEST_F(CalendarWindow, HasAFixedSizeAndWarnsIfMonthsWereConverted) {
  EXPECT_THAT(tumbling(std::chrono::seconds(months(1)), {}, {utc(1970, 1, 1)}),
              ElementsAre("1970-01-01T00:00 1970-01-31T10:29 1"));
  EXPECT_THAT(logged, ElementsAre(HasSubstr("the windows do not follow the calendar")));
}

TEST_F(CalendarWindow, RefusesMonthsThatAreMixedWithOtherUnits) {
  EXPECT_THAT(refusal(months(1), days(1)), HasSubstr("the size is in months, but the step is not"));
  EXPECT_THAT(refusal(days(30), months(1)), HasSubstr("the step is in months, but the size is not"));
  EXPECT_THAT(refusal(months(1) + days(1), days(1)), HasSubstr("the size is 2716146 s, which contains a part of a"));
  EXPECT_THAT(refusal(months(3), months(1) * 1.5), HasSubstr("the step is 3944619 s, which contains a part of a"));
  EXPECT_THAT(refusal(days(1), days(1), {.offset = months(1)}), HasSubstr("the offset is in months"));
  EXPECT_THAT(refusal(years(1), years(1), {.offset = days(90)}), HasSubstr("does not fit windows of months"));
  EXPECT_THAT(refusal(years(1), months(1), {.max_windows = 11}), HasSubstr("Use a larger step"));
  EXPECT_EQ(refusal(years::max(), years::max()), "no error");
}

TEST_F(CalendarWindow, NeedsAResolutionThatHitsItsBounds) {
  EXPECT_EQ(refusal(years(1), months(1), {.offset = months(3), .zone = "Europe/Berlin"}, 1h), "no error");
  EXPECT_THAT(refusal(months(1), months(1), {}, 7s), HasSubstr("a day (86400000000000 ns) must be a multiple"));
  EXPECT_THAT(refusal(months(1), months(1), {.offset = 1min}, 1h), HasSubstr("offset (60000000000 ns) must be"));
  EXPECT_THAT(refusal(months(1), months(1), {.allowed_lateness = 1s}, 1h), HasSubstr("allowed_lateness (1000000000"));
  EXPECT_THAT(refusal(90min, 1h, kInBerlin, 1h), HasSubstr("the size (5400000000000 ns) must be"));
  EXPECT_THAT(refusal(24h, 24h, {.zone = "Asia/Kolkata"}, 1h), HasSubstr("between the zone and UTC (19800000000000"));
}

TEST_F(CalendarWindow, TakesOnlyNamesOfTheDatabaseAsItsZone) {
  for (const std::string name : {"Europe/Berln", "Europe", "localtime", "Asia/../Europe/Berlin", "+01:00",
                                 "/usr/share/zoneinfo/Europe/Berlin", "file:Europe/Berlin"})
    EXPECT_THAT(refusal(24h, 24h, {.zone = name}), HasSubstr("the time zone \"" + name + "\" is unknown"));
  EXPECT_THAT(refusal(24h, 24h, {.zone = std::string(std::string_view("Europe/Berlin\0\n", 15))}),
              HasSubstr("Berlin\\u0000\\n\" is"));
  EXPECT_THAT(error_of([] { return ZoneName(std::string(65, 'x')); }), HasSubstr("is too long: it has 65 bytes"));
  EXPECT_THAT(error_of([] { return ZoneName(static_cast<const char*>(nullptr)); }), HasSubstr("is a null pointer"));
}

// In a new process, because Abseil remembers the zones that it has loaded.
TEST_F(CalendarWindow, SaysWhenTheDatabaseIsMissingAndNeedsNoneForUtc) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto without_database = [] {
    setenv("TZDIR", "/nonexistent", 1);
    std::cerr << refusal(months(1), months(1), {.zone = "UTC"}) << "; " << refusal(24h, 24h, {.zone = "Asia/Tokyo"});
    std::_Exit(0);
  };
  EXPECT_EXIT(without_database(), ::testing::ExitedWithCode(0), "no error; .*Asia/Tokyo.* is missing. Install tzdata");
}

}  // namespace
}  // namespace penstock::testing
