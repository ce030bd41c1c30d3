// Asks the catalog about the table that stores the rows of a to_postgres(), which may write through a view. The sink
// needs these facts for its warnings, and to tell a fault of the table from a fault of a row.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/connectors/postgres/connection.hpp"

namespace penstock::postgres {

// Holds the facts about the table that stores the rows, as they were when it was described. A field is a member of the
// row together with its column (values.hpp). The functions block while they ask the server.
struct BaseTable {
  // Describes the table with the quoted `name`. `filled` has the column of each field.
  static BaseTable describe(Connection& connection, const std::string& name, const std::vector<std::string>& filled);
  // Describes the table that an INSERT into the view writes to, or the view itself if the plan shows none. `list` has
  // the columns of `filled` as an SQL list.
  static BaseTable behind_view(Connection& connection, const std::string& view, const std::vector<std::string>& filled,
                               const std::string& list);

  // Returns whether a unique index on the columns of these fields has NULLS NOT DISTINCT.
  bool matches_null(Connection& connection, const std::vector<std::size_t>& key) const;

  // Returns whether a deletion from this table changes the rows of one of the named tables.
  bool cascades_to(Connection& connection, const std::vector<std::string>& names) const;

  // Returns the text of a field of the row, or nothing for NULL.
  using ValueOf = absl::FunctionRef<std::optional<std::string>(std::size_t field)>;
  // Throws Unavailable if the table or the server has caused this error of a single row.
  void check_own_fault(Connection& connection, const ServerError& error, ValueOf value_of) const;

  std::string oid;
  std::vector<std::string> columns;  // the column of each field
  std::string required_column;       // a NOT NULL column without a default that no field fills, if any
  // The next three flags also cover the table's partitions.
  bool is_unlogged = false;
  bool is_foreign = false;
  bool refers_to_itself = false;
};

}  // namespace penstock::postgres
