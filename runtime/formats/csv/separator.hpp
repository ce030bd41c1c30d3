// Checks the separator and the other special characters that the options of CSV name, and finds the separator of a file
// whose columns have no known names.
#pragma once

#include <string>
#include <string_view>

#include "penstock/formats/from_csv.hpp"
#include "runtime/formats/csv/rows.hpp"

namespace penstock::detail {

// The usual separators, in the order in which they are preferred. A comma is also a decimal mark, so the others say
// more.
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
