// Checks the user's options for numbers and times, and combines those of a source with those of one column. It also
// limits the warnings about suspicious values to one.
#include "runtime/formats/spelling.hpp"

#include <algorithm>
#include <utility>

#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {
namespace {

// Points to the flag of the innermost HeldWarnings of this thread, or is null.
constinit thread_local bool* has_held_warning = nullptr;

bool has_own_times(const ColumnOptions& own) {
  return !own.time_format.empty() || own.time_unit.not_negative("time_unit") != Duration::zero();
}

}  // namespace

void Spelling::set(const std::string& subject, const ColumnOptions& all, bool warns, const ColumnOptions& own) {
  if (warns) {
    warning_ = std::make_shared<Warning>();
    warning_->subject = subject;
  }
  decimal = own.decimal != '\0' ? own.decimal : all.decimal;
  if (decimal != '\0') check_decimal(subject, decimal);
  date_order = own.date_order != DateOrder::kDetect ? own.date_order : all.date_order;
  // 20260304 fits a unit and a format, so a column with one of them does not inherit the other.
  const ColumnOptions& times = has_own_times(own) ? own : all;
  time_unit = times.time_unit.not_negative(subject + ": time_unit");
  if (!times.time_format.empty()) time_format.emplace(subject, times.time_format);
  const std::string& zone = own.time_zone.empty() ? all.time_zone : own.time_zone;
  if (!zone.empty() && !absl::LoadTimeZone(zone, &time_zone)) {
    throw Error(subject + ": the time zone " + quoted_start(zone) +
                " is unknown. Use a name such as Europe/Berlin, and install tzdata");
  }
  if (std::ranges::any_of(units, &std::string::empty)) throw Error(subject + ": units must not contain an empty text");
  std::ranges::sort(units, std::greater(), &std::string::size);  // "kg" before "g"
}

void Spelling::warn(const std::string& text) const {
  if (!warning_ || warning_->is_logged) return;
  if (has_held_warning != nullptr) {
    *has_held_warning = true;
  } else if (!warning_->is_logged.exchange(true)) {
    warn_of_input(warning_->subject + ": " + text);
  }
}

HeldWarnings::HeldWarnings() : outer_(std::exchange(has_held_warning, &has_any_)) {}
HeldWarnings::~HeldWarnings() { has_held_warning = outer_; }

bool has_own_spelling(const CsvMember& member) {
  const ColumnOptions& own = member.options;
  return own.decimal != '\0' || own.date_order != DateOrder::kDetect || !own.time_zone.empty() || has_own_times(own);
}

void check_decimal(const std::string& subject, char decimal) {
  if (decimal != '.' && decimal != ',')
    throw Error(subject + ": decimal must be '.' or ',', not " + quoted_start({&decimal, 1}));
}

}  // namespace penstock::detail
