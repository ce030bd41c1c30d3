// PostgreSQL prints values according to the settings of the session: a date may be "2026-01-31" or "31.01.2026". This
// file gets the values of a result as UTF-8 texts of one fixed form, which from_postgres() can parse. The query itself
// still runs with the settings that it has in psql.
#pragma once

#include <string>
#include <vector>

#include "runtime/connectors/postgres/connection.hpp"
#include "runtime/connectors/postgres/source/rows.hpp"

namespace penstock::postgres {

// Holds two SQL expressions: `on` sets the time zone and the styles that the source needs, and `back` restores those of
// the session. The source cannot set them once for the whole session, because they also change the meaning of a query.
// So its select list has `on` before the values of each row, and `back` after them.
struct TextSwitch {
  // Both expressions are empty if nothing must be switched.
  std::string on;
  std::string back;
};

// Says which settings the members of a row depend on.
struct TextNeeds {
  bool parses_intervals = false;
  bool has_local_days = false;  // a list or struct takes the day of a time, so times stay in the session's zone
};

TextSwitch text_switch_for(Connection& connection, TextNeeds needs);
bool has_utf8_database(Connection& connection);

std::vector<Cells> cells_of(const Result& result);
// Fetches at most `count` rows from the cursor "result". A text that has no form in UTF-8 keeps its bytes.
std::vector<Cells> fetch_texts(Connection& connection, bool is_utf8_database, int count);

}  // namespace penstock::postgres
