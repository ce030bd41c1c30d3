// Reads the result of a from_postgres() piece by piece. The calls block.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "penstock/connectors/postgres.hpp"
#include "runtime/connectors/postgres/connection.hpp"
#include "runtime/connectors/postgres/conversion.hpp"

namespace penstock::detail {

struct PostgresQuery {
  postgres::Address address;
  std::string text;
  FromPostgresOptions options;
};

}  // namespace penstock::detail

namespace penstock::postgres {

// A cell for each member, and then one for the position if there is one.
using Cells = std::vector<std::optional<std::string>>;

class ResultCursor {
 public:
  struct Piece {
    std::vector<Cells> rows;
    std::vector<Field> fields;
    bool is_last = false;
  };

  ResultCursor(const detail::PostgresQuery& query, const detail::Shape& row, std::function<bool()> is_cancelled)
      : query_(query), row_(row), connection_(query.address, std::move(is_cancelled)) {}

  // After the last piece or an exception, it runs the query again, for the positions above `after`.
  Piece fetch(const std::optional<std::string>& after);

 private:
  void open(const std::optional<std::string>& after);

  const detail::PostgresQuery& query_;
  const detail::Shape& row_;
  Connection connection_;
  Conversions conversions_{connection_};
  std::vector<Field> fields_;
  bool is_open_ = false;
  int piece_rows_ = 16;
};

}  // namespace penstock::postgres
