// Finds the column of each member of the user's struct for to_postgres() and from_postgres(), and reports members
// without a column or with several. It also has the helpers that reading and writing values share.
#include "runtime/connectors/postgres/values.hpp"

#include "penstock/error.hpp"
#include "runtime/formats/column_binding.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::postgres {

std::vector<Field> match_columns(const detail::Shape& row, std::span<const std::string> columns,
                                 const std::string& subject, const detail::MemberShape* left_out) {
  const std::vector<std::string_view> names(columns.begin(), columns.end());
  std::vector<Field> fields;
  for (std::size_t i = 0; const detail::ColumnBinding& binding : detail::bind_columns(row.members(), names)) {
    const detail::MemberShape& member = row.members()[i++];
    if (&member == left_out) continue;
    if (!binding.column)
      throw Error(subject + ": there is no column for the member " + detail::quoted_start(member.name) +
                  ". The columns are " + detail::list_of_columns(names));
    if (const std::string doubt = binding.doubt(names, "the row"); !doubt.empty())
      throw Error(subject + ": column " + detail::quoted_start(member.name) + ": " + doubt);
    fields.push_back({&member, *binding.column});
  }
  return fields;
}

const detail::Shape& plain_shape(const detail::Shape& shape) {
  return shape.kind == detail::Shape::Kind::kOptional ? plain_shape(shape.item()) : shape;
}

}  // namespace penstock::postgres
