// Dates and times in CSV and JSON: the spellings that Penstock reads, and the options for others.
//
// Penstock writes 2026-03-04T10:20:30Z, or 2026-03-04 for sys_days and year_month_day. It reads these dates:
//
// - 2026-03-04, 2026/03/04, 2026.03.04 and 20260304.
// - 4 Mar 2026, 04-Mar-26, 04/Mar/2026 and March 4, 2026, with English names and an optional day of the week. A year with
//   two digits is between 1969 and 2068.
// - 04.03.2026 and 04.03.26, which have the day first. If the dates of a CSV column seem to begin with the year, they need
//   options.date_order.
// - 25/11/2026 and 11/25/2026, also with hyphens. 03/04/2026 needs options.date_order, unless other dates of a CSV file
//   show the order.
// - 17/06/09 needs options.date_order too, because the year may come first. In a CSV file, the year is last if the other dates
//   of the column show that: their first part varies more than their last one, or they are sorted that way.
//
// A time may follow: 10:20, 10:20:30.123 or 10:20 PM, and then Z, UTC, GMT or an offset such as +01:00. A member drops the
// digits that it has no room for.
//
// Parameters:
// - options.date_order: the order of the parts of a date. Default: DateOrder::kDetect.
// - options.time_format: the only spelling, in the notation of strptime(), such as "%d/%m/%Y %Hh%M". Default: any above.
//   %Y needs four digits, and %f is a fraction of a second. %Z takes UTC, GMT and the abbreviations of options.time_zone. A
//   format without a year gives dates of 1970, and a source logs a warning. These throw Error: %C, %g, %G and %V, a
//   repeated field, %I without %p, and a week without its day.
// - options.time_zone: the zone of times without an offset, such as "Europe/Berlin". Default: UTC.
// - options.time_unit: lets times be numbers, which count this unit since 1970, such as 1s or 1ms. Default: none.
//
// Errors: a record fails if its date is ambiguous, or if a change of the clocks has skipped or repeated its local time. A
// number fails if it gives a year after 9999 or before 1. It also fails if it gives January 1970, but would give a year
// from 2001 to 2039 in a larger unit. For a member without a time of day, days are such a unit.
#pragma once

#include <cstdint>

namespace penstock {

// The order of the parts in a date such as 03/04/2026 or 17/06/09.
enum class DateOrder : std::uint8_t { kDetect, kDayFirst, kMonthFirst, kYearFirst };

}  // namespace penstock
