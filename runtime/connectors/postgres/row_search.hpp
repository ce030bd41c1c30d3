// PostgreSQL rejects a whole statement if one of its rows is bad. When that happens to a batch of to_postgres(), this
// search finds the rows that are at fault, so that only these rows fail.
#pragma once

#include "runtime/connectors/postgres/row_writer.hpp"

namespace penstock::postgres {

// Tries the rows of `writer` in the open transaction, and records its verdicts in `shipment`, the answer to the outbox.
// A *refused* row fails. A *postponed* row is sent again later, because it may need a row that another sink has not
// written yet. If no row is refused or postponed, the function has written all rows. It throws if the table is at fault
// instead of a row.
void search_bad_rows(Connection& connection, const Table& table, RowWriter& writer, detail::Shipment& shipment);

}  // namespace penstock::postgres
