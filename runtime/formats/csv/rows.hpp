// Splits the text of a CSV file into rows and cells, for from_csv(). This is the general way, which handles every row,
// also those with escapes or with line breaks between quotes. plain_rows.hpp has a faster way for the usual ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::detail {

inline constexpr char kCtrlZ = '\x1A';  // ends a file of DOS

// The characters that structure a CSV file.
struct CsvDialect {
  static constexpr int kOneColumn = -1;  // a separator that equals no unsigned char
  static constexpr int kNone = 256;      // a mark that equals no char

  int separator = ',';
  bool trims = true;  // removes spaces around cells and their quotes
  int quote = '"';
  int escape = kNone;
  int comment = kNone;  // a line that begins with it is an empty row

  CsvDialect with_separator(int other) const { return {other, trims, quote, escape, comment}; }
  // Whether the text begins with the escape character and a character that needs it.
  bool escapes(const char* at, const char* end) const {
    return *at == escape && end - at > 1 &&
           (at[1] == quote || at[1] == '\n' || at[1] == escape || static_cast<unsigned char>(at[1]) == separator);
  }
};

// One cell, as a view of the text of its row.
struct CsvCell {
  std::string_view text;  // without the quotes around it
  bool is_quoted = false;
  // Whether `text` differs from the value: it has doubled quotes or escapes, or continues after the closing quote.
  bool has_quotes = false;

  // Returns the text with its doubled quotes and escapes resolved. The result may refer to `scratch`.
  std::string_view plain(const CsvDialect& dialect, std::string& scratch) const {
    return has_quotes ? unquoted(dialect, scratch) : text;
  }

 private:
  std::string_view unquoted(const CsvDialect& dialect, std::string& scratch) const;
};

// One row. Its views refer to the text that split() has got.
struct CsvRow {
  enum class End : std::uint8_t {
    kWhole,
    kIncomplete,  // more text may follow
    kOpenQuote,   // the text ends in quotes, or a quote in a later line does not end the cell
  };

  // Splits the first row of `all`. With `is_last`, the end of the text ends the row. It drops a byte order mark and
  // Ctrl-Z before any row, because files may have been joined. It also drops Ctrl-Z at the end of the last text.
  End split(std::string_view all, const CsvDialect& dialect, bool is_last);

  // The following members are valid after split() has returned kWhole.
  std::vector<CsvCell> cells;
  std::string_view text;              // without the line end
  std::size_t size = 0;               // with the line end, but without the \n of \r\n
  std::size_t line_breaks = 0;        // the line breaks within cells
  bool has_text_after_quote = false;  // a cell is like "a"b
};

// Returns the size of the first line including one \r or \n, or npos if it has no end.
std::size_t size_of_line(std::string_view text);

}  // namespace penstock::detail
