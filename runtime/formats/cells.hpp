// Converts between text and the values that fit into a cell: numbers, bools, strings, enums and times. CSV uses this
// for cells, and JSON for strings and keys.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// Reads the text into `to`, whose kind must come before Shape::Kind::kOptional. `evidence` belongs to the column: it
// decides about an ambiguous text, and learns from the others.
Refusal read_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& evidence);
// Reads a string of a format that has its own numbers, such as JSON. Unlike with read_cell(), no other cell says how
// the value is spelled.
Refusal read_lone_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling);
void write_cell(const Shape& shape, const void* from, std::string& out);

inline bool is_text(const Shape& shape) {
  return shape.kind == Shape::Kind::kString || shape.kind == Shape::Kind::kChar;
}

// Whether the text of a number, bool or time says that there is none, as "N/A" does.
bool means_nothing(std::string_view text, const Shape& shape);

// Whether a spreadsheet would run the text as a formula, or would do so without its first apostrophes.
bool needs_guard(std::string_view text);

}  // namespace penstock::detail
