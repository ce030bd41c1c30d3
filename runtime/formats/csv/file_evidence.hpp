// Decides what ambiguous numbers and dates in a CSV file mean, such as 1,234 or 03/04/2026. It uses the evidence of the
// cells that have only one meaning: see DialectEvidence in spelling.hpp.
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
  bool expects_points = false;
};

// Returns DialectEvidence::assumed for a column whose cells have `shown` these bits.
unsigned assumed_evidence(unsigned shown, bool is_integer, const FileEvidence& file);

// Returns DialectEvidence::shown after a repeated header, which may begin a file with another spelling.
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
  struct Span {
    int least = 99;
    int most = 0;
  };

  struct Steps {
    void add(std::strong_ordering step) {
      goes_up = goes_up || step > 0;
      goes_down = goes_down || step < 0;
    }
    bool is_sorted() const { return !goes_up || !goes_down; }

    bool goes_up = false;
    bool goes_down = false;
  };

  Span first_, last_;
  std::array<int, 3> previous_{};
  bool is_year_last_ = false;
  Steps by_first_, by_last_;
};

}  // namespace penstock::detail
