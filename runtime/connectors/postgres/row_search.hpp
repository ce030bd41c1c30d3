// Finds the rows that are at fault if the server rejects a batch of to_postgres(), so that only these rows fail.
#pragma once

#include "runtime/connectors/postgres/row_writer.hpp"

namespace penstock::postgres {

// Refuses or postpones rows in `shipment`. If it does neither, it has written all rows. It throws if the table is at
// fault instead of a row.
void search_bad_rows(Connection& connection, const Table& table, RowWriter& writer, detail::Shipment& shipment);

}  // namespace penstock::postgres
