#include "runtime/formats/csv/separator.hpp"

#include <algorithm>
#include <cstddef>
#include <map>

#include "penstock/error.hpp"
#include "runtime/formats/csv/rows.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kSampledRows = 200;

// The largest number of rows that have the same number of cells, if that is more than one.
std::size_t agreeing_rows(std::string_view sample, char separator, bool is_last) {
  std::map<std::size_t, std::size_t> rows_by_cells;
  std::size_t most = 0;
  std::size_t rows = 0;
  for (CsvRow row; rows < kSampledRows && !sample.empty();) {
    const bool is_whole = row.split(sample, {separator}, is_last) == CsvRow::End::kWhole;
    if (!is_whole || !row.text.empty()) ++rows;
    if (is_whole && !row.has_text_after_quote && row.cells.size() > 1)
      most = std::max(most, ++rows_by_cells[row.cells.size()]);
    sample.remove_prefix(is_whole ? row.size : std::min(size_of_line(sample), sample.size()));
  }
  // Few semicolons, tabs or bars are more likely a part of the text of a single column.
  return separator == ',' || 3 * most > rows ? most : 0;
}

}  // namespace

SeparatorGuess guess_separator(std::string_view sample, bool is_last) {
  SeparatorGuess guess;
  std::size_t best = 0;
  for (const char separator : kSeparators) {
    const std::size_t rows = agreeing_rows(sample, separator, is_last);
    if (rows > 0 && rows == best) guess.is_doubtful = true;
    if (rows <= best) continue;
    best = rows;
    guess = {separator, false};
  }
  return guess;
}

void check_separator(const std::string& subject, char separator) {
  if (separator != '\0' && separator != '"' && separator != '\r' && separator != '\n' && (separator & 0x80) == 0)
    return;
  throw Error(subject + ": separator must be an ASCII character other than a quote or a line end, not " +
              quoted_start({&separator, 1}));
}

void check_decimal(const std::string& subject, char decimal) {
  if (decimal != '.' && decimal != ',')
    throw Error(subject + ": decimal must be '.' or ',', not " + quoted_start({&decimal, 1}));
}

}  // namespace penstock::detail
