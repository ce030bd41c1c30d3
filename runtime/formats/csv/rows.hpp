// Splits the text of a CSV file into rows and cells.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::detail {

struct CsvCell {
  std::string_view text;  // without the quotes around it
  bool is_quoted = false;
  bool has_quotes = false;  // `text` contains "" for each quote, or continues after the closing quote

  // Returns the text. It may be in `scratch`.
  std::string_view plain(std::string& scratch) const { return has_quotes ? unquoted(scratch) : text; }

 private:
  std::string_view unquoted(std::string& scratch) const;
};

struct CsvDialect {
  static constexpr int kOneColumn = -1;

  int separator = ',';
  bool trims = true;  // removes spaces around cells and their quotes
};

struct CsvRow {
  enum class End : std::uint8_t {
    kWhole,
    kIncomplete,  // more text may follow
    kOpenQuote,   // the text ends in quotes, or a quote in a later line does not end the cell
  };

  // Splits the first row of the text. With `is_last`, the end of the text ends the row.
  End split(std::string_view all, const CsvDialect& dialect, bool is_last);

  // These are valid after kWhole.
  std::vector<CsvCell> cells;
  std::string_view text;        // without the line end
  std::size_t size = 0;         // with it, but without the \n of \r\n
  std::size_t line_breaks = 0;  // in quotes
  bool has_text_after_quote = false;
};

// The size of the first line including one \r or \n, or npos if it has no end.
std::size_t size_of_line(std::string_view text);

}  // namespace penstock::detail
