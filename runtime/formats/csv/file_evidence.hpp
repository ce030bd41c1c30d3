// Decides what ambiguous numbers and dates mean, from the habits that other cells have shown.
#pragma once

#include <array>
#include <compare>
#include <cstdint>

#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

struct FileEvidence {
  unsigned shown = 0;  // by any column
  int separator = ',';
  bool expects_points = false;
};

// Returns DialectEvidence::assumed for a column that has `shown` these habits.
unsigned assumed_habits(unsigned shown, bool is_integer, const FileEvidence& file);

// Returns DialectEvidence::shown after a repeated header, which may begin a file with other habits.
unsigned habits_for_next_part(unsigned shown);

// Looks at the dates of a column, such as 17/06/09, to find their year. That is the part that varies less.
class YearFinder {
 public:
  // Takes DialectEvidence::date.
  void add(const std::array<std::uint8_t, 3>& parts);
  // The habits that all dates together show.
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
