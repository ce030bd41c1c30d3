// How a file spells numbers and times.
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "penstock/error.hpp"
#include "penstock/formats/times.hpp"
#include "penstock/interval.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::detail {

// The habits of one column, as bits.
struct Habits {
  static constexpr unsigned kPoint = 1;  // as the decimal mark
  static constexpr unsigned kComma = 2;
  static constexpr unsigned kDayFirst = 4;
  static constexpr unsigned kMonthFirst = 8;
  static constexpr unsigned kLikelyPoint = 16;  // 1.234 is a fraction, but 1,234 is still ambiguous

  unsigned shown = 0;    // by cells that have only one meaning
  unsigned assumed = 0;  // for the other cells
};

// The user's options.
struct Spelling {
  Spelling() = default;
  // Throws Error for invalid options.
  template <class Options>
  Spelling(const std::string& subject, const Options& options)
      : date_order(options.date_order),
        time_format(options.time_format),
        time_unit(options.time_unit.not_negative(subject + ": time_unit")) {
    if (!options.time_zone.empty() && !absl::LoadTimeZone(options.time_zone, &time_zone)) {
      throw Error(subject + ": the time zone " + quoted_start(options.time_zone) +
                  " is unknown. Use a name such as Europe/Berlin, and install tzdata");
    }
  }

  char decimal = '\0';
  DateOrder date_order = DateOrder::kDetect;
  std::string time_format;
  absl::TimeZone time_zone = absl::UTCTimeZone();
  Duration time_unit{0};
};

// Why a text cannot be read, as the end of a sentence that begins with the text. Null if it can.
using Refusal = const char*;

inline constexpr char kAmbiguousNumber[] =
    "is ambiguous, because it may be a fraction or have a thousands separator. Set the option decimal to '.' or ','";
inline constexpr char kAmbiguousDate[] =
    "is ambiguous, because the day or the month may come first. Set the option date_order to DateOrder::kDayFirst or "
    "kMonthFirst";

}  // namespace penstock::detail
