// The table that stores the rows of a to_postgres(), which may write through a view. It tells its own faults from those of a row.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/connectors/postgres/connection.hpp"

namespace penstock::postgres {

struct BaseTable {
  // `name` is quoted. `filled` has the column of each field.
  static BaseTable describe(Connection& connection, const std::string& name, const std::vector<std::string>& filled);
  // `list` has these columns for SQL.
  static BaseTable behind_view(Connection& connection, const std::string& view, const std::vector<std::string>& filled,
                               const std::string& list);

  // Whether a unique index on the columns of these fields has NULLS NOT DISTINCT.
  bool matches_null(Connection& connection, const std::vector<std::size_t>& key) const;

  // Whether a deletion from it changes the rows of one of these tables.
  bool cascades_to(Connection& connection, const std::vector<std::string>& names) const;

  // Returns the text of a field of the row, or nothing for NULL.
  using ValueOf = absl::FunctionRef<std::optional<std::string>(std::size_t field)>;
  // Throws Unavailable if the table or the server has caused this error of a single row.
  void check_own_fault(Connection& connection, const ServerError& error, ValueOf value_of) const;

  std::string oid;
  std::vector<std::string> columns;  // of the fields
  std::string required_column;       // one that no field fills
  // These include its partitions.
  bool is_unlogged = false;
  bool is_foreign = false;
  bool refers_to_itself = false;
};

}  // namespace penstock::postgres
