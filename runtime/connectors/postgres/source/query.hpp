// Checks the arguments of from_postgres(), and analyses its query. A digest (a hash) of the query's text lets the
// source notice that the query has changed since the last run. The server's plan shows whether the option `position`
// may miss rows, so that the source can warn.
#pragma once

#include <cstdint>
#include <string>

#include "penstock/connectors/postgres.hpp"
#include "runtime/connectors/postgres/connection.hpp"

namespace penstock::postgres {

// Holds the checked arguments of one from_postgres(). They do not change, so any thread may read them.
struct Query {
  // Throws Error for invalid arguments.
  Query(const std::string& connection, const std::string& statement, FromPostgresOptions its_options);

  bool has_position() const { return !options.position.empty(); }
  bool repeats() const { return Duration(options.refresh) > Duration::zero(); }
  // Throws Unavailable if `rows` is more than max_rows. `which` describes these rows in the message.
  void check_limit(std::uint64_t rows, const char* which) const;

  Address address;
  FromPostgresOptions options;
  std::string from;          // " FROM (statement) AS q"
  std::uint64_t digest = 0;  // the same after changes of spaces, comments and the case of words
};

// With the option `position`, the source wraps the query in a filter such as `WHERE id >= 100`. This struct lists the
// properties of a query that make such a filter, or the comparison of its rows, unreliable.
struct QueryPlan {
  bool is_limited = false;           // it has a LIMIT or an OFFSET
  bool combines_rows = false;        // so a new row of a table can change an old row of the result
  bool has_volatile_column = false;  // such as now()
};

// Reads the server's EXPLAIN of the query.
QueryPlan plan_of(Connection& connection, const Query& query);

}  // namespace penstock::postgres
