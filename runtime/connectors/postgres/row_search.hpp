// Finds the rows that are at fault if the server rejects a batch.
#pragma once

#include "runtime/connectors/postgres/row_writer.hpp"

namespace penstock::postgres {

// Refuses or postpones rows in `shipment`. If it does neither, it has written all rows. Throws for a fault of the table.
void search_bad_rows(Connection& connection, const Table& table, RowWriter& writer, detail::Shipment& shipment);

}  // namespace penstock::postgres
