// Decides which column belongs to which member of a struct, for CSV, JSON, Parquet and PostgreSQL. The names need not
// be equal: the column "Order ID" is *bound* to the member `order_id`, unless another column matches that member more
// closely.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// A vector with one entry for each column or member. JSON binds each record, so a usual record must not allocate.
template <class T>
using PerColumn = absl::InlinedVector<T, 32>;
using ColumnNames = std::span<const std::string_view>;

// The column that bind_columns() has chosen for one member, if any.
struct ColumnBinding {
  // Says why the column is not certain, or returns an empty text. `owner` names the thing that has the columns, such as
  // "the file".
  std::string doubt(ColumnNames columns, std::string_view owner) const;

  std::optional<std::size_t> column;
  std::optional<std::size_t> rival;  // another column that matches equally well
  bool is_shared = false;            // an earlier member matches the column equally well
};

// The rules that differ between formats.
struct BindingRules {
  bool has_titles = false;        // "Name:" begins a title, so it does not match `name`
  bool last_repeat_wins = false;  // the last of several columns with exactly the same name is chosen
};

// Returns a binding for each member. A member gets the column whose name is closest to its own, unless that name is
// closer to another member. Members with the same name get such columns in their order. A member without a column is no
// error here, because its value may come from the name of a folder (FolderColumns).
PerColumn<ColumnBinding> bind_columns(std::span<const MemberShape> members, ColumnNames columns,
                                      BindingRules rules = {});

// Whether bind_columns() can give this column to this member. This test is much quicker than that function.
bool may_bind(std::string_view column, std::string_view member);

// Returns the first names in quotes, for a message.
std::string list_of_columns(ColumnNames columns);

}  // namespace penstock::detail
