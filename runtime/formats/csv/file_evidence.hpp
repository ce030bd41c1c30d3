// Decides what ambiguous numbers and dates in a CSV file mean, such as 1,234 or 03/04/2026. CsvColumns uses it.
//
// Cells with only one meaning are the *evidence*: 7,5 shows a decimal comma, and 25/11/2026 shows that the day comes
// first. DialectEvidence (spelling.hpp) keeps such facts as bits. Its `shown` has the facts that the cells of a column
// have proved. Its `assumed` has the rules for the ambiguous cells, which this file derives from those facts.
#pragma once

#include <array>
#include <compare>
#include <cstdint>

#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// The evidence of a whole file, which decides for a column that has none of its own.
struct FileEvidence {
  unsigned shown = 0;  // the bits of DialectEvidence::shown of all columns
  int separator = ',';
  bool expects_points = false;  // 1.234 counts as a fraction while no column has shown a decimal mark
};

// Returns DialectEvidence::assumed for a column whose cells have `shown` these bits.
unsigned assumed_evidence(unsigned shown, bool is_integer, const FileEvidence& file);

// Returns the new DialectEvidence::shown of a column after a repeated header. That header may begin an appended file
// with another spelling, so the old decimal mark and date order count only if the new rows show none.
unsigned evidence_for_next_part(unsigned shown);

// Looks at the dates of one column, such as 17/06/09, to find out whether their year comes first or last. The year is
// the part by which the dates are sorted, or else the part that varies less.
class YearFinder {
 public:
  // Adds a date in the form of DialectEvidence::date.
  void add(const std::array<std::uint8_t, 3>& parts);
  // Returns the bits of DialectEvidence that all dates together show.
  unsigned shown() const;

 private:
  // The range of the values that one part of the dates has had.
  struct Span {
    int least = 99;
    int most = 0;
  };

  // The directions in which consecutive dates have moved.
  struct Steps {
    void add(std::strong_ordering step) {
      goes_up = goes_up || step > 0;
      goes_down = goes_down || step < 0;
    }
    bool is_sorted() const { return !goes_up || !goes_down; }

    bool goes_up = false;
    bool goes_down = false;
  };

  Span first_, last_;  // the ranges of the first and of the last part
  std::array<int, 3> previous_{};
  bool is_year_last_ = false;  // a date was valid only with the year last
  Steps by_first_, by_last_;   // the order of the dates if the first or the last part is the year
};

}  // namespace penstock::detail
