// Reads times in the format of the user's option time_format. absl::ParseTime() does most of the work, and this file
// applies or refuses the fields that Abseil would silently ignore.
#include "runtime/formats/time_format.hpp"

#include <algorithm>
#include <ctime>

#include "absl/strings/ascii.h"
#include "absl/time/civil_time.h"
#include "penstock/error.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::size_t kLongestTime = 200;  // each word of a text may be tried as its zone

bool is_one_of(char c, std::string_view all) { return all.find(c) != kNowhere; }

// Returns the position of a field such as "%Z". It skips the character after each %, so "%%Z" does not match.
std::size_t find_field(std::string_view format, std::string_view field) {
  for (std::size_t at = format.find('%'); at != kNowhere; at = format.find('%', at + 2)) {
    if (format.substr(at).starts_with(field)) return at;
  }
  return kNowhere;
}

std::string with_field_replaced(std::string format, std::string_view field, std::string_view by) {
  const std::size_t at = find_field(format, field);
  return at == kNowhere ? format : format.replace(at, field.size(), by);
}

std::optional<absl::Time> parse_in_utc(const std::string& format, std::string_view text) {
  absl::Time time;
  const bool matches = absl::ParseTime(format, {text.data(), text.size()}, &time, nullptr);
  if (!matches || time == absl::InfiniteFuture() || time == absl::InfinitePast()) return std::nullopt;
  return time;
}

}  // namespace

// Translates the format field by field, and refuses one that would give wrong times without an error.
TimeFormat::TimeFormat(const std::string& subject, std::string_view format) {
  std::string fields;
  for (std::size_t at = 0; at < format.size();) {
    // `last` is the letter of the field, after modifiers such as the E4 of %E4Y.
    const std::size_t last = format[at] == '%' ? format.find_first_not_of("EO*:-0123456789", at + 1) : kNowhere;
    if (last == kNowhere) {
      format_ += format[at++];
      continue;
    }
    if (is_one_of(format[last], "CgGV")) {
      throw Error(subject + ": time_format cannot read the field %" + format[last] + " of " + quoted_start(format) +
                  ". Read that column as a std::string, and convert it");
    }
    // %%, %n and %t stand for characters, so they may repeat.
    if (!is_one_of(format[last], "%nt") && fields.find(format[last]) != kNowhere)
      throw Error(subject + ": time_format has the field %" + format[last] + " twice: " + quoted_start(format));
    add(format[last], format.substr(at, last + 1 - at));
    fields += format[last];
    at = last + 1;
  }
  const auto has = [&fields](const char* any) { return fields.find_first_of(any) != kNowhere; };
  if (has("Il") && !has_half_days_)
    throw Error(subject + ": time_format has hours up to 12, but no %p. Use %H: " + quoted_start(format));
  if (has("UW") && !has("uwaA"))
    throw Error(subject + ": time_format has a week, but not its day, such as %w: " + quoted_start(format));
}

// Notes one field, and appends it to format_ in a form that Abseil reads correctly.
void TimeFormat::add(char field, std::string_view written) {
  has_year_ = has_year_ || is_one_of(field, "YyFDcxs");
  has_date_ = has_date_ || is_one_of(field, "mbBhdejUW");
  has_day_of_month_ = has_day_of_month_ || is_one_of(field, "deFDcxs");
  has_day_of_year_ = has_day_of_year_ || field == 'j';
  has_zone_name_ = has_zone_name_ || field == 'Z';
  has_half_days_ = has_half_days_ || is_one_of(field, "pP");
  counts_seconds_ = counts_seconds_ || field == 's';
  if (field == 'z') offset_field_ = written;
  // Abseil's %Y takes any number of digits.
  format_ += field == 'Y'                   ? "%E4Y"
             : field == 'F'                 ? "%E4Y-%m-%d"
             : field == 'T' || field == 'X' ? "%H:%M:%S"
             : field == 'R'                 ? "%H:%M"
             : field == 'P'                 ? "%p"
             : field == 'c'                 ? "%a %b %d %H:%M:%S %E4Y"
             : written == "%f"              ? "%E*f"
             : written.starts_with("%-")    ? std::string{'%', field}
                                            : std::string(written);
}

// Abseil does not report the text that has matched %Z. So this function tries each word of the text: it puts the word
// into the format instead of %Z, and the word with which the text parses is the name of the zone.
std::optional<TimeFormat::Parts> TimeFormat::parse(std::string_view text) const {
  if (text.size() > kLongestTime) return std::nullopt;
  if (!has_zone_name_) return parse_as(format_, text);
  const auto is_letter = [](char c) { return absl::ascii_isalpha(static_cast<unsigned char>(c)); };
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto begins_name = [&](char c) { return is_letter(c) || c == '+' || c == '-'; };  // some zones are called +03
  for (const auto* at = text.begin(); (at = std::find_if(at, text.end(), begins_name)) != text.end();) {
    const std::string_view word(at, is_letter(*at) ? std::find_if_not(at, text.end(), is_letter)
                                                   : std::find_if_not(at + 1, text.end(), is_digit));
    if (auto parts = parse_as(with_field_replaced(format_, "%Z", word), text)) {
      parts->zone_name = word;
      return parts;
    }
    at += word.size();
  }
  return std::nullopt;
}

// Abseil applies the offset of %z without reporting it. So this function parses the text again, with each possible
// offset as a literal instead of %z. The difference between the two times is the offset.
std::optional<TimeFormat::Parts> TimeFormat::parse_as(const std::string& format, std::string_view text) const {
  const std::optional<absl::Time> time = parse_clock(format, text);
  if (!time) return std::nullopt;
  if (counts_seconds_) return Parts{*time, absl::ZeroDuration()};
  if (offset_field_.empty()) return Parts{*time};
  for (std::size_t at = text.size(); at > 0 && (at = text.find_last_of("+-Zz", at - 1)) != kNowhere;) {
    const std::string_view offset = text.substr(at, text.find_first_not_of("0123456789:", at + 1) - at);
    if (const auto clock = parse_clock(with_field_replaced(format, offset_field_, offset), text))
      return Parts{*clock, *clock - *time};
  }
  return Parts{*time, absl::ZeroDuration()};
}

// Parses the text with Abseil, and adds the day of the year (%j), which Abseil ignores.
std::optional<absl::Time> TimeFormat::parse_clock(const std::string& format, std::string_view text) const {
  // With %H, Abseil would ignore PM.
  std::optional<absl::Time> time =
      has_half_days_ ? parse_in_utc(with_field_replaced(format, "%H", "%I"), text) : std::nullopt;
  if (!time) time = parse_in_utc(format, text);
  if (!time || !has_day_of_year_ || has_day_of_month_) return time;
  // strptime() reads the text up to the end of %j, and reports the day.
  std::tm fields{};
  const std::string start = with_field_replaced(format.substr(0, find_field(format, "%j") + 2), "%E4Y", "%Y");
  fields.tm_yday = -1;
  if (strptime(std::string(text).c_str(), start.c_str(), &fields) == nullptr || fields.tm_yday < 0) return std::nullopt;
  const absl::CivilDay written = absl::ToCivilDay(*time, absl::UTCTimeZone());
  const absl::CivilDay day = absl::CivilDay(written.year()) + fields.tm_yday;
  if (day.year() != written.year()) return std::nullopt;
  return *time + absl::Hours(24) * (day - written);
}

}  // namespace penstock::detail
