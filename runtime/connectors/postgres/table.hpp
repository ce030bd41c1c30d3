// Describes the table of a to_postgres(): how the members of the user's struct match its columns, and the statements
// that write to it. The sink makes this description first, so it finds a mismatch before it sends any row. A *field* is
// a member together with its column, and the *key* is the columns by which the sink replaces or deletes rows.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "penstock/connectors/detail/row_predicate.hpp"
#include "runtime/connectors/postgres/base_table.hpp"
#include "runtime/connectors/postgres/connection.hpp"
#include "runtime/connectors/postgres/conversion.hpp"

namespace penstock::detail {

// Holds the checked arguments of one to_postgres().
struct PostgresTarget {
  postgres::Address address;
  std::string table;
  std::vector<std::string> key;
  RowPredicate deleted;
  bool is_of_table = false;  // The rows are the changes of a table (penstock/table.hpp).
};

}  // namespace penstock::detail

namespace penstock::postgres {

// Holds the columns and statements as they were when the constructor asked the server. The object does not change, so
// the sink makes a new one when the table may have changed. Use it on the sink's thread.
class Table {
 public:
  // Asks the server. Throws Error if no row of this shape could be written.
  Table(Connection& connection, Conversions& conversions, const detail::PostgresTarget& target,
        const detail::Shape& row);

  const std::vector<Field>& fields() const { return fields_; }
  // Returns the indices of the fields that form the key.
  const std::vector<std::size_t>& key() const { return key_; }
  // Returns whether the index of the key has NULLS NOT DISTINCT.
  bool key_matches_null() const { return key_matches_null_; }
  // Returns the quoted name of the table's schema.
  const std::string& schema() const { return schema_; }
  // Describes the table that stores the rows, which is another one if the sink writes through a view.
  const BaseTable& base() const { return base_; }

  // Returns whether COPY can write the rows. It cannot for upserts, views, and tables with rules or row security.
  bool takes_copy() const { return takes_copy_ && key_.empty(); }
  std::string copy_statement() const { return "COPY " + name_ + " (" + list_ + ") FROM STDIN"; }
  // Returns an INSERT with a parameter for each field of each row.
  std::string insert_statement(std::size_t rows) const;
  // Returns a DELETE with a parameter for each field of each row's key.
  std::string delete_statement(std::size_t rows) const;
  // Throws ServerError if the statements lack a permission or a unique index. It runs no trigger.
  void check_statements(Connection& connection) const;
  // Returns false after a migration has changed the types of the columns. The new type of a column may accept the old
  // text with another meaning.
  bool has_same_types(Connection& connection) const;

 private:
  void find(Connection& connection, const detail::PostgresTarget& target);
  void choose_key(const detail::PostgresTarget& target);

  std::vector<Field> fields_;
  // The next two vectors have an entry for each field: the name of its column, and the cast with which a DELETE
  // compares its value.
  std::vector<std::string> columns_;
  std::vector<std::string> casts_;

  std::vector<std::size_t> key_;
  std::string schema_;
  std::string name_;
  std::string list_;  // the quoted columns, with commas
  std::string on_conflict_;
  // The types of all columns as one text, for has_same_types().
  std::string types_;
  BaseTable base_;
  bool deletes_;
  bool is_view_ = false;
  bool takes_copy_ = false;
  bool key_matches_null_ = false;
};

}  // namespace penstock::postgres
