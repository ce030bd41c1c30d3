// Members of structs in the text form of PostgreSQL's values.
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

// A member and its column.
struct Field {
  const detail::MemberShape* member;
  std::size_t column;
  std::shared_ptr<const Conversion> conversion = {};  // see conversion.hpp
};

// Returns a field for each member. Throws Error, which begins with `subject`, unless each has exactly one column.
std::vector<Field> match_columns(const detail::Shape& row, std::span<const std::string> columns,
                                 const std::string& subject, const detail::MemberShape* left_out = nullptr);

// The shape without its std::optional.
const detail::Shape& plain_shape(const detail::Shape& shape);
inline bool is_list(const detail::Shape& shape) {
  return shape.kind == detail::Shape::Kind::kList || shape.kind == detail::Shape::Kind::kArray;
}
inline bool is_cell(const detail::Shape& shape) { return shape.kind < detail::Shape::Kind::kOptional; }

// From here on, a double cannot tell neighbouring integers apart.
inline constexpr double kFirstInexactDouble = 0x1p53;
// Whether a float is printed as the same number, as 0.1 is.
bool fits_float(double number);

// Appends the member of the row. Returns false for NULL. Throws Error for a value that PostgreSQL cannot store.
bool write_value(const Field& field, const void* row, std::string& out);
// Whether read_value() needs the result of the server's to_json().
bool is_read_as_json(const Conversion& how);
// Throws Error.
void read_value(const Field& field, std::optional<std::string_view> text, void* row);

}  // namespace penstock::postgres
