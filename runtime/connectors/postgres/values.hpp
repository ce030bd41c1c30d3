// Matches the members of the user's struct with columns, and converts them to and from the text form of PostgreSQL's
// values. to_postgres() and from_postgres() share this code. It needs no templates, because a detail::Shape describes
// each C++ type at run time. value_writer.cpp and value_reader.cpp have the two directions of the conversion.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::postgres {

struct Conversion;

// A field is a member of the row together with the index of its column.
struct Field {
  const detail::MemberShape* member;
  std::size_t column;
  std::shared_ptr<const Conversion> conversion = {};  // see conversion.hpp
};

// Returns a field for each member except `left_out`. Throws Error, which begins with `subject`, unless each has exactly
// one column.
std::vector<Field> match_columns(const detail::Shape& row, std::span<const std::string> columns,
                                 const std::string& subject, const detail::MemberShape* left_out = nullptr);

// Returns the shape without its std::optional.
const detail::Shape& plain_shape(const detail::Shape& shape);
inline bool is_list(const detail::Shape& shape) {
  return shape.kind == detail::Shape::Kind::kList || shape.kind == detail::Shape::Kind::kArray;
}
// Returns whether the shape is a single value, such as a number, a string or a time.
inline bool is_cell(const detail::Shape& shape) { return shape.kind < detail::Shape::Kind::kOptional; }

// From this number on, a double cannot tell neighbouring integers apart.
inline constexpr double kFirstInexactDouble = 0x1p53;

// Appends the text of the field's member in `row` to `out`. Returns false for NULL. Throws Error for a value that
// PostgreSQL cannot store.
bool write_value(const Field& field, const void* row, std::string& out);
// Returns whether read_value() needs the result of the server's to_json().
bool is_read_as_json(const Conversion& how);
// Parses the text of a cell, or nothing for NULL, into the field's member in `row`. Throws Error if it does not fit.
void read_value(const Field& field, std::optional<std::string_view> text, void* row);

}  // namespace penstock::postgres
