// Reads dates and times as people write them, such as "4 Mar 2026 10:20 PM", and writes them in ISO 8601.
//
// read_time() reads a text in one of three ways. With the option time_unit, a number counts from 1970. Otherwise the
// option time_format applies, if it is set. Without that option, WrittenTime recognises the usual spellings. In this
// file, the *clock* is the time of day, and a *mark* is a character between the parts of a date.
#include "runtime/formats/times.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <limits>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/civil_time.h"
#include "runtime/formats/numbers.hpp"

namespace penstock::detail {
namespace {

constexpr char kNoTime[] = "is not a valid date or time. For another spelling, set the option time_format";
constexpr char kOtherFormat[] = "does not match the option time_format";
constexpr char kOtherZone[] =
    "has the name of a zone, which alone is ambiguous. Set the option time_zone to the zone that uses this name, such "
    "as America/New_York for EST";
constexpr char kOtherUnit[] =
    "gives a year after 9999 or before 1. Set the option time_unit to its unit, such as 1ms or 1us";
constexpr char kLargerUnit[] =
    "is in January 1970, so it probably has a larger unit. Set the option time_unit to that, such as 1s, or 24h for "
    "days. "
    "If it does not count from 1970, make the member an integer";
constexpr char kNumberAsTime[] =
    "is a number, not a date. If it counts from 1970, set the option time_unit, such as 1s or 1ms. A spreadsheet's day "
    "number must be saved as a date";
constexpr char kSkippedTime[] = "does not exist in the option time_zone, because the clocks were put forward";
constexpr char kRepeatedTime[] =
    "is ambiguous in the option time_zone, because the clocks were put back. It needs an offset";

constexpr std::int64_t kSecond = 1'000'000'000;  // this constant and the next are in nanoseconds
constexpr std::int64_t kDay = 86'400 * kSecond;
constexpr absl::CivilSecond kEpoch{1970, 1, 1};

constexpr std::array<std::string_view, 12> kMonths{"january",   "february", "march",    "april",
                                                   "may",       "june",     "july",     "august",
                                                   "september", "october",  "november", "december"};
constexpr std::array<std::string_view, 7> kWeekdays{"monday", "tuesday",  "wednesday", "thursday",
                                                    "friday", "saturday", "sunday"};

WideInteger floor_divide(WideInteger value, std::int64_t by) { return value / by - (value % by < 0 ? 1 : 0); }

// A cursor over a text, with functions that take the pieces of a date or time from its start.
class TimeScanner {
 public:
  struct Number {
    std::int64_t value = 0;
    std::size_t digits = 0;
  };

  explicit TimeScanner(std::string_view text) : rest_(text) {}

  bool is_over() const { return rest_.empty(); }

  bool take(char c) {
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  // Returns the character, or '\0' if the text begins with none of them.
  char take_one_of(std::string_view all) {
    const auto* const found = std::ranges::find_if(all, [this](char c) { return take(c); });
    return found != all.end() ? *found : '\0';
  }
  // Takes the word in any letter case. `word` must be in lower case.
  bool take_word(std::string_view word) {
    const auto same = [](char a, char b) { return absl::ascii_tolower(static_cast<unsigned char>(a)) == b; };
    if (!std::ranges::equal(rest_.substr(0, word.size()), word, same)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void skip_spaces() {
    while (take(' ') || take_word("\u00A0") || take_word("\u202F")) {
    }
  }

  // Takes up to `most_digits` digits. The result has 0 digits if the text begins with none.
  Number number(std::size_t most_digits) {
    Number number;
    for (; number.digits < most_digits && !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; ++number.digits) {
      number.value = 10 * number.value + (rest_[0] - '0');
      rest_.remove_prefix(1);
    }
    return number;
  }
  // Takes one of the names, or at least its first three letters. Returns its number from 1, or 0.
  int name(std::span<const std::string_view> names) {
    if (rest_.empty() || !absl::ascii_isalpha(static_cast<unsigned char>(rest_[0]))) return 0;
    for (std::size_t i = 0; i < names.size(); ++i) {
      for (std::size_t size = names[i].size(); size >= 3; --size) {
        if (take_word(names[i].substr(0, size))) return static_cast<int>(i) + 1;
      }
    }
    return 0;
  }
  // Takes a decimal mark and its digits, and returns them as nanoseconds. Digits after the ninth are dropped. Returns 0
  // if there is no mark, and nothing if a mark has no digits.
  std::optional<std::int64_t> fraction() {
    if (take_one_of(".,") == '\0') return 0;
    Number part = number(9);
    if (part.digits == 0) return std::nullopt;
    for (; part.digits < 9; ++part.digits) part.value *= 10;
    while (number(9).digits > 0) {
    }
    return part.value;
  }

 private:
  std::string_view rest_;
};

// Parses one text into its date, time of day and offset. After parse(), `ambiguity` is set if the order of the date is
// not certain, and `shown` has the bits of DialectEvidence that the text proves.
class WrittenTime {
 public:
  WrittenTime(std::string_view text, DateOrder order, unsigned assumed) : in_(text), order_(order), assumed_(assumed) {}

  bool parse() {
    if (!date() || !clock() || !zone() || !in_.is_over()) return false;
    civil = absl::CivilSecond(year_, month_, day_, hour_, minute_, 0);
    // CivilSecond turns 31 April into 1 May, so a changed field shows an invalid date. The seconds are added
    // afterwards, because a leap second (60) is valid.
    const bool exists =
        civil.month() == month_ && civil.day() == day_ && civil.hour() == hour_ && civil.minute() == minute_;
    civil += second_;
    return exists && second_ <= 60;
  }

  absl::CivilSecond civil;
  std::int64_t nanoseconds = 0;
  std::optional<std::int64_t> offset;  // in seconds
  unsigned shown = 0;
  Refusal ambiguity = nullptr;
  std::array<std::uint8_t, 3> parts = {};  // for DialectEvidence::date
  bool has_clock = false;

 private:
  // Takes the date, after an optional weekday. Its start tells the form: the name of a month, a day or month of one or
  // two digits, or a year. Like clock() and zone(), it returns false for an invalid text.
  bool date() {
    if (in_.name(kWeekdays) != 0) skip_marks();
    if ((month_ = in_.name(kMonths)) != 0) {
      skip_marks();
      day_ = in_.number(2).value;
      skip_ordinal();
      return skip_marks() && last_year();
    }
    const bool is_before_christ = in_.take('-');
    const TimeScanner::Number first = in_.number(11);
    if (first.digits == 0 || first.digits == 3 || (is_before_christ && first.digits < 4)) return false;
    if (first.digits == 1 || (first.digits == 2 && order_ != DateOrder::kYearFirst)) return day_or_month_first(first);
    const char mark = in_.take_one_of("-/.");
    year_ = first.digits == 2 ? full_year(first.value) : is_before_christ ? -first.value : first.value;
    if (mark == '\0') return compact_date();
    if ((month_ = in_.name(kMonths)) == 0) month_ = in_.number(2).value;
    if (!in_.take(mark)) return false;
    day_ = in_.number(2).value;
    return true;
  }

  // Splits a date such as 20260304, all of whose digits are in year_.
  bool compact_date() {
    day_ = year_ % 100;
    month_ = year_ / 100 % 100;
    year_ /= 10'000;
    is_compact_ = true;
    return year_ >= 1900 && year_ < 2200;
  }

  // A year with two digits is between 1969 and 2068, as in strptime().
  static std::int64_t full_year(std::int64_t year) { return year + (year < 69 ? 2000 : 1900); }

  // Takes the rest of a date such as 4 Mar 2026 or 03/04/26. It first reads the numbers as day, month and year, and
  // then swaps them if another order applies or is possible.
  bool day_or_month_first(TimeScanner::Number first) {
    skip_ordinal();
    const char mark = in_.take_one_of("-/.");
    in_.skip_spaces();
    day_ = first.value;
    if ((month_ = in_.name(kMonths)) != 0) {
      skip_marks();
      return last_year();
    }
    month_ = in_.number(2).value;
    if (mark == '\0' || !in_.take(mark)) return false;
    in_.skip_spaces();
    if (!last_year() || order_ == DateOrder::kYearFirst) return false;
    parts = {static_cast<std::uint8_t>(day_), static_cast<std::uint8_t>(month_), 0};
    if (has_short_year_ && order_ == DateOrder::kDetect && first.digits == 2 && may_begin_with_year(mark)) {
      // The date is read with the year first, so that parse() accepts it and the caller reports the ambiguity.
      std::swap(year_, day_);
      day_ %= 100;
      year_ = full_year(year_);
      ambiguity = kAmbiguousYear;
    } else if (is_month_first(mark)) {
      std::swap(day_, month_);
    }
    return true;
  }

  // Whether a date such as 17/06/09 is also valid with the year first, and no evidence rules that out.
  bool may_begin_with_year(char mark) {
    const std::int64_t last = year_ % 100;
    const absl::CivilDay other(full_year(day_), month_, last);
    if (other.month() != month_ || other.day() != last) return false;
    parts[2] = static_cast<std::uint8_t>(last);
    // With hyphens, or with a first part that is no day, the year may always come first. With points, the day usually
    // comes first. With slashes, a known order of day and month decides.
    if (mark == '-' || day_ == 0 || day_ > 31) return true;
    return mark == '.' ? (assumed_ & DialectEvidence::kYearMayLead) != 0
                       : (assumed_ & (DialectEvidence::kDayFirst | DialectEvidence::kMonthFirst)) == 0;
  }

  // Decides the order of day and month: by the option, by the date itself, or by the evidence of other dates. Points
  // mean that the day is first. It sets `shown` if this date proves the order, and `ambiguity` if nothing decides.
  bool is_month_first(char mark) {
    if (order_ != DateOrder::kDetect) return order_ == DateOrder::kMonthFirst;
    if (mark == '.' || day_ == month_) return false;
    if (day_ > 12 || month_ > 12) shown = day_ > 12 ? DialectEvidence::kDayFirst : DialectEvidence::kMonthFirst;
    const unsigned known = shown != 0 ? shown : assumed_ & (DialectEvidence::kDayFirst | DialectEvidence::kMonthFirst);
    if (known == 0) ambiguity = kAmbiguousDate;
    return known == DialectEvidence::kMonthFirst;
  }

  // Takes the year at the end of a date, which has two or four digits.
  bool last_year() {
    const TimeScanner::Number year = in_.number(4);
    has_short_year_ = year.digits == 2;
    year_ = !has_short_year_ ? year.value : full_year(year.value);
    return has_short_year_ || year.digits == 4;
  }

  bool skip_marks() {
    bool any = false;
    while (in_.take_one_of(" ,.-/") != '\0') any = true;
    return any;
  }
  void skip_ordinal() {
    static_cast<void>(in_.take_word("st") || in_.take_word("nd") || in_.take_word("rd") || in_.take_word("th"));
  }

  // Takes the time of day, if one follows. It may lack its colons only after a date such as 20260304.
  bool clock() {
    // Web servers write 04/Mar/2026:10:20:30. But in "Mar 4 10:20:30", 10 is not the year.
    if (in_.take_one_of(has_short_year_ ? "Tt ," : "Tt ,:") == '\0') return true;
    has_clock = true;
    in_.skip_spaces();
    const TimeScanner::Number hour = in_.number(2);
    const bool has_colons = in_.take(':');
    const TimeScanner::Number minute = in_.number(2);
    if (hour.digits == 0 || minute.digits != 2 || (!has_colons && !is_compact_)) return false;
    hour_ = hour.value;
    minute_ = minute.value;
    if (!has_colons || in_.take(':')) {
      const TimeScanner::Number second = in_.number(2);
      const auto fraction = in_.fraction();
      if (second.digits != 2 || !fraction) return false;
      second_ = second.value;
      nanoseconds = *fraction;
    }
    in_.skip_spaces();
    const bool is_afternoon = in_.take_word("pm") || in_.take_word("p.m.");
    if (!is_afternoon && !in_.take_word("am") && !in_.take_word("a.m.")) return true;
    hour_ = hour.value % 12 + (is_afternoon ? 12 : 0);
    return hour.value <= 12;
  }

  // Takes Z, UTC or GMT, and an offset such as +01:00, if they follow.
  bool zone() {
    in_.skip_spaces();
    if (in_.take_word("z") || in_.take_word("utc") || in_.take_word("gmt")) offset = 0;
    const char sign = has_clock ? in_.take_one_of("+-") : '\0';
    if (sign == '\0') return true;
    const TimeScanner::Number hours = in_.number(2);
    const bool has_colon = in_.take(':');
    const TimeScanner::Number minutes = in_.number(2);
    offset = (sign == '-' ? -60 : 60) * (60 * hours.value + minutes.value);
    return hours.digits > 0 && hours.value < 24 && minutes.value < 60 &&
           (minutes.digits == 2 || (minutes.digits == 0 && !has_colon));
  }

  TimeScanner in_;
  const DateOrder order_;
  const unsigned assumed_;
  std::int64_t year_ = 0, month_ = 0, day_ = 0, hour_ = 0, minute_ = 0, second_ = 0;
  bool is_compact_ = false;      // the date is like 20260304
  bool has_short_year_ = false;  // the date ends with a year of two digits
};

// Whether the member has no time of day, like year_month_day and sys_days.
bool has_only_days(const Shape& shape) { return shape.kind == Shape::Kind::kDate || shape.count % kDay == 0; }

Refusal store_time(WideInteger nanoseconds, const Shape& shape, void* to) {
  if (shape.kind == Shape::Kind::kTime) return store_integer(floor_divide(nanoseconds, shape.count), shape, to);
  constexpr std::int64_t kMostDays = 30'000 * 365;  // stays within the years that year_month_day can hold
  const WideInteger days = floor_divide(nanoseconds, kDay);
  if (days > kMostDays || days < -kMostDays) return kOutOfRange;
  *static_cast<std::chrono::year_month_day*>(to) =
      std::chrono::sys_days(std::chrono::days(static_cast<std::int64_t>(days)));
  return nullptr;
}

// Returns the nanoseconds since 1970 for a number in this unit, or nothing if the text is not a number.
std::optional<WideInteger> since_1970(std::string_view text, Duration unit) {
  TimeScanner in(text);
  const bool is_negative = in.take('-');
  // A count of nanoseconds has 19 digits, which may overflow 64 bits. So the last digit is read separately.
  const TimeScanner::Number high = in.number(18);
  const TimeScanner::Number low = in.number(1);
  const auto fraction = in.fraction();
  if (high.digits == 0 || !fraction || !in.is_over()) return std::nullopt;
  const WideInteger whole = low.digits > 0 ? WideInteger{high.value} * 10 + low.value : high.value;
  const WideInteger time = whole * unit.count() + WideInteger{*fraction} * unit.count() / kSecond;
  return is_negative ? -time : time;
}

// Stores a time that was written as a number, and checks whether the option time_unit is plausible. It refuses a time
// in January 1970 that would be in our years with a larger unit, as when seconds are read as milliseconds. Only a member
// without a time of day counts days among these units, because small numbers are usual as times since a start.
Refusal store_count(WideInteger time, const Shape& shape, void* to, const Spelling& spelling) {
  constexpr WideInteger kYear1 = WideInteger{-62'135'596'800} * kSecond;
  constexpr WideInteger kYear10000 = WideInteger{253'402'300'800} * kSecond;
  constexpr std::int64_t kYear2001 = 1'000'000'000 * kSecond;
  constexpr std::int64_t kYear2039 = 2'200'000'000 * kSecond;
  if (time < kYear1 || time >= kYear10000) return kOtherUnit;
  // Tries the units that are 1000, a million and a billion times larger, up to one second.
  for (std::int64_t factor = 1000; time < kYear2039 / 1000 && factor <= kSecond; factor *= 1000) {
    if (spelling.time_unit.count() <= kSecond / factor && time >= kYear2001 / factor && time < kYear2039 / factor)
      return kLargerUnit;
  }
  if (has_only_days(shape) && time < WideInteger{31} * kDay) {
    const WideInteger as_days = time / spelling.time_unit.count() * kDay;
    if (as_days >= kYear2001 && as_days < kYear2039) return kLargerUnit;
  }
  return store_time(time, shape, to);
}

bool is_name_of_utc(std::string_view name) {
  const std::string upper = absl::AsciiStrToUpper({name.data(), name.size()});
  return upper == "UTC" || upper == "GMT" || upper == "Z" || upper == "UT" || upper == "+00" || upper == "+0000";
}

// Reads a text with the option time_format, and converts its time to UTC.
Refusal read_formatted(std::string_view text, const Shape& shape, void* to, const Spelling& spelling) {
  const std::optional<TimeFormat::Parts> parts = spelling.time_format->parse(text);
  if (!parts) return kOtherFormat;
  if (spelling.time_format->lacks_year()) spelling.warn("the option time_format has no year, so the dates are in 1970");
  const absl::TimeZone& zone = spelling.time_zone;
  const absl::CivilSecond civil = absl::ToCivilSecond(parts->clock, absl::UTCTimeZone());
  if (civil.year() > 9999) return kOtherUnit;
  // There are three cases. A mere date, or a time with an offset or in UTC, needs no zone. A time without the name of a
  // zone is local time in the option time_zone. A name such as EST must be an abbreviation of that zone.
  absl::Time time = parts->clock;
  if (has_only_days(shape) || parts->offset || is_name_of_utc(parts->zone_name)) {
    if (!has_only_days(shape)) time -= parts->offset.value_or(absl::ZeroDuration());
  } else if (const absl::TimeZone::TimeInfo local = zone.At(civil); parts->zone_name.empty()) {
    // A text without a clock means the start of its day.
    if (local.kind != local.UNIQUE && civil != absl::CivilDay(civil))
      return local.kind == local.SKIPPED ? kSkippedTime : kRepeatedTime;
    time += local.pre - absl::FromCivil(civil, absl::UTCTimeZone());
  } else {
    // `pre` and `post` differ only where the clocks change. The name then chooses between them.
    const absl::TimeZone::CivilInfo named =
        zone.At(zone.At(local.pre).zone_abbr == parts->zone_name ? local.pre : local.post);
    if (named.zone_abbr != parts->zone_name) return kOtherZone;
    time -= absl::Seconds(named.offset);
  }
  const timespec split = absl::ToTimespec(time);
  return store_time(WideInteger{split.tv_sec} * kSecond + split.tv_nsec, shape, to);
}

// Writes the time to `to`, and returns the end of the text, which has at most 45 bytes. Without a zone, it is in UTC.
char* print_time(const Shape& shape, const void* from, const absl::TimeZone* zone, char* to) {
  // Writes the character `before`, if there is one, and then the number with leading zeros up to `width` digits.
  const auto append = [&to](const char* before, std::int64_t number, std::size_t width) {
    if (*before != '\0') *to++ = *before;
    std::size_t digits = 1;
    for (std::int64_t rest = number; rest >= 10; rest /= 10) ++digits;
    char* const first = std::exchange(to, to + std::max(digits, width));
    for (char* digit = to; digit != first; number /= 10) *--digit = static_cast<char>('0' + number % 10);
  };
  const auto append_two = [&to](char before, std::int64_t number) {
    *to++ = before;
    *to++ = static_cast<char>('0' + static_cast<unsigned>(number) / 10);
    *to++ = static_cast<char>('0' + static_cast<unsigned>(number) % 10);
  };
  const auto append_date = [&](std::int64_t year, int month, int day) {
    append(year < 0 ? "-" : "", std::abs(year), 4);
    // An invalid std::chrono::year_month_day may have larger numbers.
    for (const int part : {month, day}) {
      if (part < 100) {
        append_two('-', part);
      } else {
        append("-", part, 2);
      }
    }
    return to;
  };
  if (shape.kind == Shape::Kind::kDate) {
    const auto& date = *static_cast<const std::chrono::year_month_day*>(from);
    return append_date(static_cast<int>(date.year()), static_cast<int>(static_cast<unsigned>(date.month())),
                       static_cast<int>(static_cast<unsigned>(date.day())));
  }
  using Limits = std::numeric_limits<std::int64_t>;
  const WideInteger time = load_integer(shape, from) * shape.count;
  const auto narrow = static_cast<std::int64_t>(time);  // dividing 64 bits is much faster
  const WideInteger seconds = narrow == time && narrow >= 0 ? narrow / kSecond : floor_divide(time, kSecond);
  const auto limit = [](WideInteger wide) {
    return static_cast<std::int64_t>(std::clamp<WideInteger>(wide, Limits::min(), Limits::max()));
  };
  // An offset of ISO 8601 has no seconds. Those of old zones are left out of both parts, so the instant stays the same.
  const std::int64_t offset_minutes =
      zone != nullptr && !has_only_days(shape) ? zone->At(absl::FromUnixSeconds(limit(seconds))).offset / 60 : 0;
  const std::int64_t limited = limit(seconds + WideInteger{offset_minutes} * 60);
  const std::int64_t of_day = (limited % 86'400 + 86'400) % 86'400;
  // Consecutive times are mostly on one day.
  thread_local std::pair<std::int64_t, absl::CivilDay> last{0, absl::CivilDay(kEpoch)};
  if (const std::int64_t day = limited / 86'400 - (limited % 86'400 < 0 ? 1 : 0); day != last.first)
    last = {day, absl::CivilDay(kEpoch) + day};
  append_date(last.second.year(), last.second.month(), last.second.day());
  if (has_only_days(shape)) return to;
  append_two('T', of_day / 3600);
  append_two(':', of_day / 60 % 60);
  append_two(':', of_day % 60);
  // The fraction gets 0, 3, 6 or 9 digits.
  auto fraction = static_cast<int>(time - seconds * kSecond);
  std::size_t digits = 9;
  for (; digits > 0 && fraction % 1000 == 0; digits -= 3) fraction /= 1000;
  if (digits > 0) append(".", fraction, digits);
  if (zone == nullptr) {
    *to++ = 'Z';
  } else {
    append_two(offset_minutes < 0 ? '-' : '+', std::abs(offset_minutes) / 60);
    append_two(':', std::abs(offset_minutes) % 60);
  }
  return to;
}

}  // namespace

Refusal local_to_utc(std::int64_t& seconds, const absl::TimeZone& zone, bool has_clock) {
  const absl::TimeZone::TimeInfo local = zone.At(kEpoch + seconds);
  if (has_clock && local.kind != local.UNIQUE) return local.kind == local.SKIPPED ? kSkippedTime : kRepeatedTime;
  seconds = absl::ToUnixSeconds(local.pre);
  return nullptr;
}

// A member without a time of day gets the date as it is written, in any zone.
Refusal read_time(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& evidence) {
  if (spelling.time_unit > Duration::zero()) {
    if (const auto time = since_1970(text, spelling.time_unit)) return store_count(*time, shape, to, spelling);
  }
  if (spelling.time_format) return read_formatted(text, shape, to, spelling);
  WrittenTime written(text, spelling.date_order, evidence.assumed);
  if (!written.parse()) return since_1970(text, Duration(1)) ? kNumberAsTime : kNoTime;
  evidence.date = written.parts;
  if (written.ambiguity != nullptr) return written.ambiguity;
  evidence.shown |= written.shown;
  std::int64_t seconds = written.civil - kEpoch;
  if (has_only_days(shape)) return store_time(WideInteger{seconds} * kSecond, shape, to);
  if (written.offset) {
    seconds -= *written.offset;
  } else if (spelling.time_zone != absl::UTCTimeZone()) {
    if (const Refusal why = local_to_utc(seconds, spelling.time_zone, written.has_clock)) return why;
  }
  return store_time(WideInteger{seconds} * kSecond + written.nanoseconds, shape, to);
}

void write_time(const Shape& shape, const void* from, std::string& out) {
  std::array<char, 64> text{};
  out.append(text.data(), static_cast<std::size_t>(print_time(shape, from, nullptr, text.data()) - text.data()));
}

void write_local_time(const Shape& shape, const void* from, const absl::TimeZone& zone, std::string& out) {
  std::array<char, 64> text{};
  out.append(text.data(), static_cast<std::size_t>(print_time(shape, from, &zone, text.data()) - text.data()));
}

}  // namespace penstock::detail
