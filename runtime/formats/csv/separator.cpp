// Guesses the separator of a CSV file from a sample of its rows, and checks the characters that the user's options name
// for the separator, quotes, escapes and comments.
#include "runtime/formats/csv/separator.hpp"

#include <algorithm>
#include <cstddef>
#include <map>

#include "penstock/error.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kSampledRows = 200;  // the guess looks at no more rows

// Returns the largest number of rows that have the same number of cells. Rows with one cell do not count.
std::size_t agreeing_rows(std::string_view sample, const CsvDialect& dialect, bool is_last) {
  std::map<std::size_t, std::size_t> rows_by_cells;
  std::size_t most = 0;
  std::size_t rows = 0;
  for (CsvRow row; rows < kSampledRows && !sample.empty();) {
    const bool is_whole = row.split(sample, dialect, is_last) == CsvRow::End::kWhole;
    if (!is_whole || !row.text.empty()) ++rows;
    if (is_whole && !row.has_text_after_quote && row.cells.size() > 1)
      most = std::max(most, ++rows_by_cells[row.cells.size()]);
    sample.remove_prefix(is_whole ? row.size : std::min(size_of_line(sample), sample.size()));
  }
  // Few semicolons, tabs or bars are more likely a part of the text of a single column.
  return dialect.separator == ',' || 3 * most > rows ? most : 0;
}

}  // namespace

SeparatorGuess guess_separator(std::string_view sample, const CsvDialect& dialect, bool is_last) {
  SeparatorGuess guess;
  std::size_t best = 0;
  for (const char separator : kSeparators) {
    const std::size_t rows = agreeing_rows(sample, dialect.with_separator(separator), is_last);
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

CsvDialect dialect_of(const std::string& subject, const FromCsvOptions& options) {
  if (options.separator != '\0') check_separator(subject, options.separator);
  // `taken` collects the characters that have a role, so that none gets two.
  std::string taken{options.separator};
  const auto checked = [&](const std::string& name, char mark) -> int {
    if (mark == '\0') return CsvDialect::kNone;
    if (mark > ' ' && mark < '\x7F' && taken.find(mark) == std::string::npos) return (taken += mark).back();
    throw Error(subject + ": " + name + " must be a visible ASCII character that no other option has, not " +
                quoted_start({&mark, 1}));
  };
  // An escape that equals the quote means doubled quotes, which are always read. So it counts as no escape.
  const char quote = options.quote.value_or('"');
  return {.separator = options.separator,
          .quote = checked("quote", quote),
          .escape = checked("escape", options.escape == quote ? '\0' : options.escape),
          .comment = checked("comment", options.comment.value_or('\0'))};
}

}  // namespace penstock::detail
