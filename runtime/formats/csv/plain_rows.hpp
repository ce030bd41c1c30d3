// The fast way in which from_csv() splits text into cells. Most rows are *plain*, such as `7,"tea, green",2.50`. The
// cells of many such rows can be found at once, with vector instructions. The first row that is not plain is left to
// CsvRow::split() (rows.hpp), which looks at one byte after the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "runtime/formats/csv/rows.hpp"

namespace penstock::detail {

// The ways to find the cells. kVector is like kPortable on processors without SSE2. With kNone, no row is plain.
enum class CsvScan : std::uint8_t { kVector, kPortable, kNone };
// Returns the way that all parsers use. Tests change it while no source runs.
CsvScan& csv_scan();

// Finds the cells of the plain rows at the start of a text, 64 bytes at a time. A plain row is one complete line with
// the right number of cells. Its quotes either enclose a cell, or are doubled within such a cell. It is not empty and
// has no escape character. It does not begin like a comment, or with a byte order mark or Ctrl-Z. The results refer to
// the text of the last split(). Not thread-safe.
class PlainRows {
 public:
  struct Limits {
    std::size_t columns;    // the number of cells that a row must have
    std::size_t rows;       // the most rows to find
    std::size_t row_bytes;  // a row must be shorter than this
  };

  // Returns the number of plain rows with which the text begins. It may read 64 bytes after the text.
  std::size_t split(std::string_view text, const CsvDialect& dialect, const Limits& limits);

  // A view of the cells of one column. It is a small value, so that a loop can keep it in registers.
  struct Column {
    // Returns the cell with its quotes and spaces.
    std::string_view operator[](std::size_t row) const {
      const std::uint32_t* const at = starts + row * stride;
      return {text + at[0], at[1] - at[0] - 1};
    }

    const char* text;
    const std::uint32_t* starts;
    std::size_t stride;
  };
  Column column(std::size_t index) const { return {text_, starts_.data() + index, stride_}; }
  // Returns the cell as CsvRow::split() would find it.
  static CsvCell cell_of(std::string_view raw, const CsvDialect& dialect);
  // Whether any cell may contain a doubled quote.
  bool has_pairs() const { return has_pairs_; }
  // The text of the first rows, without the \n of a last \r\n. `rows` must not be 0.
  std::string_view first(std::size_t rows) const { return {text_, starts_[rows * stride_ - 1]}; }

 private:
  template <class Bytes>
  std::size_t scan(std::string_view text, CsvDialect dialect, Limits limits);

  const char* text_ = nullptr;
  std::vector<std::uint32_t> starts_;  // for each row: the offsets of its cells, and that of the text after it
  std::size_t stride_ = 0;             // the entries of starts_ for each row
  bool has_pairs_ = false;
};

}  // namespace penstock::detail
