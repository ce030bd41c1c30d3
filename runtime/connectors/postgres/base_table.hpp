// Asks PostgreSQL's catalog about the *base table* of a to_postgres(): the table that really stores the rows, also if
// the sink writes through a view.
//
// The sink needs these facts for its warnings, and to tell a fault of the table from a fault of a row. For example, a
// row that violates a constraint should fail alone. But if a sequence is exhausted, all rows would fail, so they should
// wait until the table is repaired.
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

  // Returns whether a unique index on the columns of these fields has NULLS NOT DISTINCT, so that a NULL in a key
  // matches another NULL. `key` has the indices of the fields.
  bool matches_null(Connection& connection, const std::vector<std::size_t>& key) const;

  // Returns whether a deletion from this table changes the rows of one of the named tables.
  bool cascades_to(Connection& connection, const std::vector<std::string>& names) const;

  // Returns the text of a field of the row, or nothing for NULL.
  using ValueOf = absl::FunctionRef<std::optional<std::string>(std::size_t field)>;
  // Takes the error with which the server has refused a single row. Throws Unavailable, with advice, if the table or
  // the server has caused it. Returns if the row is at fault.
  void check_own_fault(Connection& connection, const ServerError& error, ValueOf value_of) const;

  std::string oid;
  std::vector<std::string> columns;  // the column of each field
  std::string required_column;       // a NOT NULL column without a default that no field fills, if any
  // The next three flags also cover the table's partitions.
  bool is_unlogged = false;       // a crash of the server empties it
  bool is_foreign = false;        // another server stores its rows
  bool refers_to_itself = false;  // it has a foreign key to its own rows
};

}  // namespace penstock::postgres
