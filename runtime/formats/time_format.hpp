// Reads times in the notation of strptime(), for the option time_format. Abseil does the work, but alone it would
// ignore some fields without a message.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace penstock::detail {

// A checked format, translated for Abseil. It does not change after its construction, so threads may share it.
class TimeFormat {
 public:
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
  bool has_half_days_ = false;
  bool counts_seconds_ = false;
};

}  // namespace penstock::detail
