// Converts between text and the values that fit into a cell: numbers, bools, strings, enums and times. CSV uses this
// for cells, and JSON for strings and keys.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// Parses the text into `to`, whose C++ type `shape` describes. That type must be a single value, so its kind comes
// before Shape::Kind::kOptional. Returns null on success, and otherwise the reason.
//
// `spelling` says how numbers and times are written, such as their decimal mark. Where that is left open, a text such
// as "1,234" is ambiguous. `evidence` records which spelling the earlier cells of the column have shown, and decides
// about such a text.
Refusal read_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& evidence);
// Parses a value that has no column, such as a string in JSON. Unlike with read_cell(), no other cell says how the
// value is spelled.
Refusal read_lone_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling);
void write_cell(const Shape& shape, const void* from, std::string& out);

inline bool is_text(const Shape& shape) {
  return shape.kind == Shape::Kind::kString || shape.kind == Shape::Kind::kChar;
}

// Whether the text stands for a missing number, bool or time, as "N/A" does.
bool means_nothing(std::string_view text, const Shape& shape);

// Whether a spreadsheet would run the text as a formula, or would do so without its first apostrophes. With the option
// guard_formulas, to_csv() puts an apostrophe (the *guard*) before such a text.
bool needs_guard(std::string_view text);

}  // namespace penstock::detail
