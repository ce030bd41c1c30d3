// The table of a to_postgres(): how the members match its columns, and the statements that write to it.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "runtime/connectors/postgres/connection.hpp"
#include "runtime/connectors/postgres/conversion.hpp"

namespace penstock::detail {

struct PostgresTarget {
  postgres::Address address;
  std::string table;
  std::vector<std::string> key;
};

}  // namespace penstock::detail

namespace penstock::postgres {

class Table {
 public:
  // Asks the server. Throws Error if no row of this shape could be written.
  Table(Connection& connection, const detail::PostgresTarget& target, const detail::Shape& row);

  const std::vector<Field>& fields() const { return fields_; }
  // The indices of the fields of the key.
  const std::vector<std::size_t>& key() const { return key_; }
  // Quoted.
  const std::string& schema() const { return schema_; }

  // False for upserts, views, and tables with rules or row security.
  bool takes_copy() const { return takes_copy_ && key_.empty(); }
  std::string copy_statement() const { return "COPY " + name_and_columns_ + " FROM STDIN"; }
  // Has a parameter for each field of each row.
  std::string insert_statement(std::size_t rows) const;

 private:
  std::string find(Connection& connection, const detail::PostgresTarget& target);
  void check_types(Connection& connection, const Result& columns, const std::string& subject);
  void choose_key(const std::vector<std::string>& columns, const detail::PostgresTarget& target);

  std::vector<Field> fields_;
  std::vector<std::size_t> key_;
  std::string schema_;
  std::string name_and_columns_;
  std::string on_conflict_;
  bool takes_copy_ = false;
};

}  // namespace penstock::postgres
