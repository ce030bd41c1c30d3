// The checked arguments of from_postgres(), and what the text and the plan of its query say.
#pragma once

#include <cstdint>
#include <string>

#include "penstock/connectors/postgres.hpp"
#include "runtime/connectors/postgres/connection.hpp"

namespace penstock::postgres {

struct Query {
  // Throws Error for invalid arguments.
  Query(const std::string& connection, const std::string& statement, FromPostgresOptions its_options);

  bool has_position() const { return !options.position.empty(); }
  bool repeats() const { return Duration(options.refresh) > Duration::zero(); }
  // Throws Unavailable for more than max_rows.
  void check_limit(std::uint64_t rows, const char* which) const;

  Address address;
  FromPostgresOptions options;
  std::string from;          // " FROM (statement) AS q"
  std::uint64_t digest = 0;  // the same after changes of spaces, comments and the case of words
};

// The reasons why a filter around a query may not find the new rows of its tables.
struct QueryPlan {
  bool is_limited = false;
  bool combines_rows = false;        // so a new row of a table can change an old row of the result
  bool has_volatile_column = false;  // such as now()
};

QueryPlan plan_of(Connection& connection, const Query& query);

}  // namespace penstock::postgres
