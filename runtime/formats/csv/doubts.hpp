// Notices rows that can be read, but probably mean something else.
#pragma once

#include <string>
#include <string_view>

#include "runtime/formats/csv/columns.hpp"

namespace penstock::detail {

enum class Doubt : std::uint8_t { kNone, kPossible, kLikely };

// Whether quotes are a part of the text, and have merged cells or rows. `columns` is null for rows of cells.
Doubt doubt_of_quotes(const CsvRow& row, const CsvDialect& dialect, const CsvColumns* columns);
Doubt doubt_of_comment(const CsvRow& row, const CsvColumns& columns);

// These tell whether it has \" although no option names the backslash. The first one also needs a sign that it has cut a cell.
bool has_escaped_quotes(const CsvRow& row, const CsvDialect& dialect);
bool may_escape_quotes(std::string_view text, const CsvDialect& dialect);

// Returns a sentence that names the option with which a failed row might be read, or an empty text.
std::string advice_for_row(std::string_view text, const CsvDialect& dialect, bool is_about_quotes);

}  // namespace penstock::detail
