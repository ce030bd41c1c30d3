#include "runtime/formats/csv/habits.hpp"

#include <algorithm>
#include <tuple>

namespace penstock::detail {
namespace {

constexpr unsigned kMarks = Habits::kPoint | Habits::kComma;
constexpr unsigned kGroups = Habits::kPointGroups | Habits::kCommaGroups;
constexpr unsigned kOrders = Habits::kDayFirst | Habits::kMonthFirst;

unsigned one_of(unsigned both, unsigned shown) { return (shown & both) == both ? 0 : shown & both; }

// Those of the rows before a repeated header, unless later rows have shown their own.
unsigned earlier_habits(unsigned shown) {
  return (shown / Habits::kEarlier) & (((shown & kMarks) == 0 ? kMarks : 0) | ((shown & kOrders) == 0 ? kOrders : 0));
}

unsigned groups_beside(unsigned mark) {
  return mark == Habits::kPoint ? Habits::kCommaGroups : mark == Habits::kComma ? Habits::kPointGroups : 0;
}

// An integer has no fraction, so 12,426 has thousands. But the member may have the wrong type. So the mark must not be one that
// the file suggests for fractions: a comma between semicolons, or a point between others.
unsigned assumed_for_integers(unsigned shown, const FileHabits& file) {
  unsigned mark = one_of(kMarks, file.shown);
  unsigned groups = mark != 0               ? groups_beside(mark)
                    : file.separator == ',' ? Habits::kCommaGroups
                    : file.separator == ';' ? shown & Habits::kPointGroups
                                            : shown & Habits::kCommaGroups;
  if ((shown & Habits::kPointFraction) != 0) groups &= ~Habits::kPointGroups;
  if ((shown & Habits::kCommaFraction) != 0) groups &= ~Habits::kCommaGroups;
  if ((shown & kGroups & ~groups) != 0) mark = 0;
  return mark | groups;
}

// A column of nothing but 48.137 and the like may have fractions, whatever other columns do.
unsigned assumed_for_reals(const FileHabits& file) {
  if ((file.shown & kMarks) == 0) return file.expects_points ? Habits::kPoint : 0;
  const unsigned mark = one_of(kMarks, file.shown);
  const bool may_group = mark == Habits::kPoint && file.separator == ',';
  return mark | (may_group ? groups_beside(mark) : 0);
}

}  // namespace

unsigned assumed_habits(unsigned shown, bool is_integer, const FileHabits& file) {
  const bool is_searched = (shown & Habits::kSearched) != 0;
  if (is_searched) shown |= earlier_habits(shown);
  unsigned assumed = Habits::kFirstCurrency | one_of(kMarks, shown) | groups_beside(one_of(kMarks, shown));
  if ((shown & kMarks) == 0 && is_searched)
    assumed |= is_integer ? assumed_for_integers(shown, file) : assumed_for_reals(file);
  if ((shown & kOrders) != 0) return assumed | one_of(kOrders, shown);
  if (!is_searched) return assumed | Habits::kYearMayLead;
  return assumed | ((shown & Habits::kYearMayLead) == 0 ? one_of(kOrders, file.shown) : 0);
}

unsigned habits_for_next_part(unsigned shown) {
  const unsigned known = (shown | earlier_habits(shown)) & (kMarks | kOrders);
  return known * Habits::kEarlier + shown / Habits::kFirstCurrency * Habits::kFirstCurrency;
}

void YearFinder::add(const std::array<std::uint8_t, 3>& parts) {
  if (parts[0] == 0 && parts[2] == 0) return;
  is_year_last_ = is_year_last_ || parts[2] == 0;
  const std::array<int, 3> date{parts[0], parts[1], parts[2]};
  first_ = {std::min(first_.least, date[0]), std::max(first_.most, date[0])};
  last_ = {std::min(last_.least, date[2]), std::max(last_.most, date[2])};
  if (previous_[1] != 0) {
    by_first_.add(date <=> previous_);
    by_last_.add(std::tie(date[2], date[1], date[0]) <=> std::tie(previous_[2], previous_[1], previous_[0]));
  }
  previous_ = date;
}

unsigned YearFinder::shown() const {
  if (is_year_last_ || last_.most == 0) return 0;
  const int lead = by_first_.is_sorted() != by_last_.is_sorted()
                       ? (by_last_.is_sorted() ? 1 : -1)
                       : (first_.most - first_.least) - (last_.most - last_.least);
  if (lead < 0 || first_.most > 31) return Habits::kYearMayLead;
  return lead > 0 && first_.most > 12 ? Habits::kDayFirst : 0;
}

}  // namespace penstock::detail
