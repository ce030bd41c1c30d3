// Notices CSV rows that can be read, but probably mean something else. So the parser does not silently take a comment
// for a record, or merge rows at a stray quote.
#pragma once

#include <string>
#include <string_view>

#include "runtime/formats/csv/columns.hpp"

namespace penstock::detail {

// The parser warns of a row with a possible doubt, and fails a row with a likely one.
enum class Doubt : std::uint8_t { kNone, kPossible, kLikely };

// Tells whether quotes are a part of the text, and have merged cells or rows. `columns` is null if the records are
// vectors of cells.
Doubt doubt_of_quotes(const CsvRow& row, const CsvDialect& dialect, const CsvColumns* columns);
Doubt doubt_of_comment(const CsvRow& row, const CsvColumns& columns);

// These two functions tell whether the text has \" although no option names the backslash. has_escaped_quotes() also
// needs a sign that such a quote has ended a cell too early.
bool has_escaped_quotes(const CsvRow& row, const CsvDialect& dialect);
bool may_escape_quotes(std::string_view text, const CsvDialect& dialect);

// Returns a sentence that names the option with which a failed row might be read, or an empty text.
std::string advice_for_row(std::string_view text, const CsvDialect& dialect, bool is_about_quotes);

}  // namespace penstock::detail
