// Reads times in a format that the user has given with the option time_format, such as "%d/%m/%Y %Hh%M". The notation
// is that of strptime(). absl::ParseTime() does most of the work, but it silently ignores some fields, such as %j and
// %Z. This class applies such fields itself, or refuses the format. times.cpp uses it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace penstock::detail {

// A checked format, translated for Abseil. It does not change after its construction, so threads may share it.
class TimeFormat {
 public:
  // The content of one text. The caller applies the offset or the zone to get the true time.
  struct Parts {
    absl::Time clock;  // the date and the time as they are written, as if they were in UTC
    std::optional<absl::Duration> offset = {};
    std::string_view zone_name = {};  // the text of the field %Z
  };

  // Throws Error for a field that it cannot apply.
  TimeFormat(const std::string& subject, std::string_view format);

  // Returns nothing if the text does not match.
  std::optional<Parts> parse(std::string_view text) const;

  // Whether the format has a month or a day, but no year.
  bool lacks_year() const { return has_date_ && !has_year_; }

 private:
  void add(char field, std::string_view written);
  std::optional<Parts> parse_as(const std::string& format, std::string_view text) const;
  std::optional<absl::Time> parse_clock(const std::string& format, std::string_view text) const;

  std::string format_;
  std::string offset_field_;  // the field %z as it stands in `format_`
  bool has_year_ = false;
  bool has_date_ = false;
  bool has_day_of_month_ = false;
  bool has_day_of_year_ = false;
  bool has_zone_name_ = false;
  bool has_half_days_ = false;   // the format has AM or PM
  bool counts_seconds_ = false;  // the format has %s, the seconds since 1970
};

}  // namespace penstock::detail
