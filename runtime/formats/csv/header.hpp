// Recognises the headers of a CSV file: the first one, which may follow titles, and those of further files that were
// appended.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/formats/csv/columns.hpp"

namespace penstock::detail {

struct CsvHeader {
  CsvColumns columns;
  CsvRow row;
};

// Whether `columns` is more likely to be the header than `other`: it matches more members, or else has more columns.
bool fits_better(const CsvColumns& columns, const CsvColumns& other);

// Reads the first row as a header, with the separator that fits best. If `dialect` has one, it tries no other. Returns
// nothing for an empty row. Sets `is_incomplete` if more text may change the answer.
std::optional<CsvHeader> read_header(const CsvSettings& settings, const CsvDialect& dialect, std::string_view text,
                                     bool is_last, bool& is_incomplete);

// Whether one of the first lines is a header that needs no values from the names of folders. `first` has the columns of
// the first line, and needs such values.
bool has_full_header(const CsvSettings& settings, const CsvDialect& dialect, const CsvColumns& first,
                     std::string_view text, std::size_t lines);

// The answer of later_header() for one row.
struct LaterHeader {
  enum class Kind : std::uint8_t {
    kNone,
    kSame,
    kOther,      // a different header, which is in `header` and may lack columns
    kPossible,   // the row may be a header, but is more likely a record
    kAmbiguous,  // the row may be a header or a record, and a wrong choice would misread all later rows
    kAfterRow,   // another header begins in the middle of the line
  };
  Kind kind = Kind::kNone;
  std::optional<CsvHeader> header = {};

  bool begins_part() const { return kind != Kind::kNone && kind != Kind::kPossible; }
};

// Decides whether a row after the header is a header again. `fails` says that the row cannot be a record.
LaterHeader later_header(const CsvSettings& settings, const CsvColumns& current, const CsvRow& row, bool fails);

}  // namespace penstock::detail
