// Describes how a file *spells* numbers and times, for the readers of records. 1,234 may be a fraction or a thousand,
// and 03/04/2026 may be in March or in April. A Spelling has the user's options about that. A DialectEvidence has the
// facts that other cells of the column have shown: 25/11/2026 shows that the day comes first. Together they decide what
// such a text means. The file also has Refusal, with which readers say why they cannot read a text.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "penstock/error.hpp"
#include "penstock/formats/column.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/formats/time_format.hpp"

namespace penstock::detail {

// The evidence about the spelling of one column, as bits. State files contain `shown`, so the bits must keep their
// values.
struct DialectEvidence {
  static constexpr unsigned kPoint = 1;  // a point is the decimal mark
  static constexpr unsigned kComma = 2;
  static constexpr unsigned kDayFirst = 4;
  static constexpr unsigned kMonthFirst = 8;
  static constexpr unsigned kPointGroups = 1 << 4;  // a point separates thousands
  static constexpr unsigned kCommaGroups = 1 << 5;
  // Dates such as 17.06.09 may begin with the year. While this bit is assumed, they count as ambiguous.
  static constexpr unsigned kYearMayLead = 1 << 6;
  static constexpr unsigned kPointFraction = 1 << 7;  // a column of integers has had a fraction
  static constexpr unsigned kCommaFraction = 1 << 8;

  static constexpr unsigned kSearched = 1 << 9;  // the rows ahead were seen, so other columns may decide
  // After a repeated header, the first four bits are multiplied by this one, which keeps them as weaker evidence.
  static constexpr unsigned kEarlier = 1 << 10;
  // Each currency sign has a bit from here on. If this bit is assumed, such signs are allowed.
  static constexpr unsigned kFirstCurrency = 1 << 14;

  unsigned shown = 0;    // the bits that cells with only one meaning have shown
  unsigned assumed = 0;  // the bits that decide about ambiguous cells
  // The three numbers of the last date like 17/06/09, for YearFinder. The third is 0 if it must be the year.
  std::array<std::uint8_t, 3> date = {};
};

// The user's options for the numbers and times of one column, after their check. Copies share the flag that limits
// their warnings to one.
struct Spelling {
  Spelling() = default;
  // Throws Error for invalid options. A source passes `warns`, without which warn() does nothing. The options of the
  // column, `own`, take precedence.
  template <class Options>
  Spelling(const std::string& subject, const Options& options, bool warns, const ColumnOptions& own = {}) {
    ColumnOptions all{'\0', options.date_order, options.time_format, options.time_zone, options.time_unit};
    if constexpr (requires { options.units; }) {
      all.decimal = options.decimal;
      units = options.units;
      may_be_rounded = true;
    } else if constexpr (requires { options.allow_nan; }) {
      allow_nan = options.allow_nan;
    }
    set(subject, all, warns, own);
  }

  // Logs the text, if it is the first warning of this spelling and its copies.
  void warn(const std::string& text) const;

  char decimal = '\0';
  DateOrder date_order = DateOrder::kDetect;
  std::optional<TimeFormat> time_format;
  absl::TimeZone time_zone = absl::UTCTimeZone();
  Duration time_unit{0};
  std::vector<std::string> units;
  bool allow_nan = false;
  bool may_be_rounded = false;  // A spreadsheet may have saved the file.

 private:
  struct Warning {
    std::string subject;
    std::atomic<bool> is_logged = false;
  };

  void set(const std::string& subject, const ColumnOptions& all, bool warns, const ColumnOptions& own);

  std::shared_ptr<Warning> warning_;
};

// While it exists, Spelling::warn() on this thread logs nothing, and only sets has_any(). The fast paths read records
// ahead of time. They leave a record that would warn to the ordinary path, which logs the warning in order.
class HeldWarnings {
 public:
  HeldWarnings();
  ~HeldWarnings();
  HeldWarnings(const HeldWarnings&) = delete;
  HeldWarnings& operator=(const HeldWarnings&) = delete;

  bool has_any() const { return has_any_; }

 private:
  mutable bool has_any_ = false;
  bool* const outer_;
};

// Whether the user has given this column options of its own.
bool has_own_spelling(const CsvMember& member);

// Throws Error unless `decimal` is '.' or ','. `subject` begins the message.
void check_decimal(const std::string& subject, char decimal);

// The reason why a text cannot be read, such as "is not a number". A message puts the text before it. It is null if the
// text was read.
using Refusal = const char*;

inline constexpr char kAmbiguousNumber[] =
    "is ambiguous, because it may be a fraction or have a thousands separator. Set the option decimal to '.' or ','";
inline constexpr char kAmbiguousDate[] =
    "is ambiguous, because the day or the month may come first. Set the option date_order to DateOrder::kDayFirst or "
    "kMonthFirst";
inline constexpr char kAmbiguousYear[] =
    "is ambiguous, because the year may come first. Set the option date_order to DateOrder::kYearFirst, kDayFirst or "
    "kMonthFirst";

inline bool is_ambiguity(Refusal why) {
  return why == kAmbiguousNumber || why == kAmbiguousDate || why == kAmbiguousYear;
}

}  // namespace penstock::detail
