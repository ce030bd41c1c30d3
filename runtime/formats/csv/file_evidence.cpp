// Decides what ambiguous numbers and dates in a CSV file mean, such as 1,234, from the facts that other cells show.
//
// The rules, from the strongest to the weakest: a column follows its own evidence, then its evidence from before a
// repeated header, and then the other columns and the separator. The weaker rules apply only after the parser has
// searched the rows ahead (kSearched). A *mark* is the decimal mark, and *groups* are thousands, as in 1,234,567.
#include "runtime/formats/csv/file_evidence.hpp"

#include <algorithm>
#include <tuple>

namespace penstock::detail {
namespace {

// Each of these masks has the two bits of DialectEvidence that answer one question.
constexpr unsigned kMarks = DialectEvidence::kPoint | DialectEvidence::kComma;
constexpr unsigned kGroups = DialectEvidence::kPointGroups | DialectEvidence::kCommaGroups;
constexpr unsigned kOrders = DialectEvidence::kDayFirst | DialectEvidence::kMonthFirst;

// Returns the one bit of the pair `both` that was shown, or 0 if none or both were.
unsigned one_of(unsigned both, unsigned shown) { return (shown & both) == both ? 0 : shown & both; }

// Returns the decimal mark and the date order from before a repeated header, each only if later rows have shown none.
unsigned earlier_evidence(unsigned shown) {
  // The division moves the earlier bits back to their usual places.
  return (shown / DialectEvidence::kEarlier) &
         (((shown & kMarks) == 0 ? kMarks : 0) | ((shown & kOrders) == 0 ? kOrders : 0));
}

// Returns the separator of thousands that goes with this decimal mark.
unsigned groups_beside(unsigned mark) {
  return mark == DialectEvidence::kPoint   ? DialectEvidence::kCommaGroups
         : mark == DialectEvidence::kComma ? DialectEvidence::kPointGroups
                                           : 0;
}

// Decides for a column of integers that has shown no decimal mark. An integer has no fraction, so 12,426 should mean
// 12426. But the program may have given the member the wrong type. So a character separates thousands only if the file
// does not suggest it as the decimal mark. A file with semicolons suggests the comma, and others suggest the point.
unsigned assumed_for_integers(unsigned shown, const FileEvidence& file) {
  unsigned mark = one_of(kMarks, file.shown);
  unsigned groups = mark != 0               ? groups_beside(mark)
                    : file.separator == ',' ? DialectEvidence::kCommaGroups
                    : file.separator == ';' ? shown & DialectEvidence::kPointGroups
                                            : shown & DialectEvidence::kCommaGroups;
  // A character that has begun a fraction in this column does not separate thousands.
  if ((shown & DialectEvidence::kPointFraction) != 0) groups &= ~DialectEvidence::kPointGroups;
  if ((shown & DialectEvidence::kCommaFraction) != 0) groups &= ~DialectEvidence::kCommaGroups;
  // If the column seems to group digits with another character, such cells must stay ambiguous.
  if ((shown & kGroups & ~groups) != 0) mark = 0;
  return mark | groups;
}

// Decides for a column of reals that has shown no decimal mark: it takes the mark of the other columns. But values such
// as 48.137 may be fractions even if other columns have decimal commas. So a point never separates thousands here.
unsigned assumed_for_reals(const FileEvidence& file) {
  if ((file.shown & kMarks) == 0) return file.expects_points ? DialectEvidence::kPoint : 0;
  const unsigned mark = one_of(kMarks, file.shown);
  const bool may_group = mark == DialectEvidence::kPoint && file.separator == ',';
  return mark | (may_group ? groups_beside(mark) : 0);
}

}  // namespace

unsigned assumed_evidence(unsigned shown, bool is_integer, const FileEvidence& file) {
  const bool is_searched = (shown & DialectEvidence::kSearched) != 0;
  if (is_searched) shown |= earlier_evidence(shown);
  // First come the numbers. A currency sign is always allowed.
  unsigned assumed = DialectEvidence::kFirstCurrency | one_of(kMarks, shown) | groups_beside(one_of(kMarks, shown));
  if ((shown & kMarks) == 0 && is_searched)
    assumed |= is_integer ? assumed_for_integers(shown, file) : assumed_for_reals(file);
  // Then come the dates. If they may begin with the year, the order of other columns does not apply.
  if ((shown & kOrders) != 0) return assumed | one_of(kOrders, shown);
  if (!is_searched || (shown & DialectEvidence::kYearMayLead) != 0) return assumed | DialectEvidence::kYearMayLead;
  return assumed | one_of(kOrders, file.shown);
}

unsigned evidence_for_next_part(unsigned shown) {
  const unsigned known = (shown | earlier_evidence(shown)) & (kMarks | kOrders);
  // The known bits move up to the places of earlier evidence. Of the other bits, only the currencies stay.
  return known * DialectEvidence::kEarlier + shown / DialectEvidence::kFirstCurrency * DialectEvidence::kFirstCurrency;
}

void YearFinder::add(const std::array<std::uint8_t, 3>& parts) {
  if (parts[0] == 0 && parts[2] == 0) return;  // the cell had no such date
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
  // `lead` is positive if the last part seems to be the year, and negative if the first part does.
  const int lead = by_first_.is_sorted() != by_last_.is_sorted()
                       ? (by_last_.is_sorted() ? 1 : -1)
                       : (first_.most - first_.least) - (last_.most - last_.least);
  // A first part above 31 can only be a year, and one above 12 cannot be a month.
  if (lead < 0 || first_.most > 31) return DialectEvidence::kYearMayLead;
  return lead > 0 && first_.most > 12 ? DialectEvidence::kDayFirst : 0;
}

}  // namespace penstock::detail
