// Chooses the characters that structure a CSV file. It checks the separator, quote, escape and comment that the user's
// options name. It also guesses the separator from a sample of rows. from_csv() needs that guess if it cannot recognise
// the separator by the names in a header: the file has no header, or the records are vectors of cells.
#pragma once

#include <string>
#include <string_view>

#include "penstock/formats/from_csv.hpp"
#include "runtime/formats/csv/rows.hpp"

namespace penstock::detail {

// The usual separators. If several fit a file equally well, the first one wins. The tab and the semicolon come before
// the comma, because commas also occur as decimal marks.
inline constexpr std::string_view kSeparators = "\t;,|";

struct SeparatorGuess {
  char separator = ',';
  bool is_doubtful = false;  // another separator fits as well
};

// Chooses the separator that gives most rows the same number of cells. With `is_last`, the sample is the whole file.
SeparatorGuess guess_separator(std::string_view sample, const CsvDialect& dialect, bool is_last);

// Throws Error if the character cannot separate cells. `subject` begins the message.
void check_separator(const std::string& subject, char separator);

// Returns the dialect that the options name. Throws Error if they conflict.
CsvDialect dialect_of(const std::string& subject, const FromCsvOptions& options);

}  // namespace penstock::detail
