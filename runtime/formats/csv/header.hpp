// Recognises the headers of a CSV file, for the parser of from_csv(). The first header may come after some lines with
// titles. Further headers occur where files were joined, as by `cat a.csv b.csv`. They may have the columns in another
// order, so the parser must not take them for records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/formats/csv/columns.hpp"

namespace penstock::detail {

// A row that was read as a header, and its columns, matched with the members of the record.
struct CsvHeader {
  CsvColumns columns;
  CsvRow row;
};

// Whether `columns` is more likely to be the header than `other`: it matches more members, or else has more columns.
bool fits_better(const CsvColumns& columns, const CsvColumns& other);

// Reads the first row of the text as a header, with the separator that fits best. If `dialect` has a separator, it
// tries no other. `is_last` says that no more text follows. Returns nothing for an empty row. Sets `is_incomplete` if
// more text may change the answer.
std::optional<CsvHeader> read_header(const CsvSettings& settings, const CsvDialect& dialect, std::string_view text,
                                     bool is_last, bool& is_incomplete);

// Whether one of the first `lines` lines is a header with a column for each required member. The parser asks this if
// the first line, whose columns are `first`, is complete only with values from folders such as day=2026-03-04. That
// line may then be a mere title.
bool has_full_header(const CsvSettings& settings, const CsvDialect& dialect, const CsvColumns& first,
                     std::string_view text, std::size_t lines);

// The answer of later_header() for one row.
struct LaterHeader {
  enum class Kind : std::uint8_t {
    kNone,       // the row is no header
    kSame,       // the row repeats the present header
    kOther,      // a different header, which is in `header` and may lack columns
    kPossible,   // the row may be a header, but is more likely a record
    kAmbiguous,  // the row may be a header or a record, and a wrong choice would misread all later rows
    kAfterRow,   // another header begins in the middle of the line
  };
  Kind kind = Kind::kNone;
  std::optional<CsvHeader> header = {};

  // Whether the following rows may belong to another of the joined files.
  bool begins_part() const { return kind != Kind::kNone && kind != Kind::kPossible; }
};

// Decides whether a row after the header is a header again. `fails` says that the row cannot be a record.
LaterHeader later_header(const CsvSettings& settings, const CsvColumns& current, const CsvRow& row, bool fails);

}  // namespace penstock::detail
