// Sends the rows of one transaction of to_postgres() as COPY, INSERT and DELETE. It can try any subset of the rows
// under an SQL savepoint, so that a failure does not abort the transaction. The search for bad rows (row_search.hpp)
// needs that.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "penstock/detail/outbox/outbox.hpp"
#include "runtime/connectors/postgres/table.hpp"

namespace penstock::postgres {

// These are indices of rows, in ascending order.
using Indices = std::span<const std::size_t>;

// Encodes and writes the rows of one transaction, which must be open. A row that cannot be encoded is left out, and
// marked as refused in the Shipment, which is the sink's answer to the outbox. Use the class on the sink's thread,
// which it blocks.
class RowWriter {
 public:
  // Points to an array of the user's structs.
  struct Rows {
    const char* first;
    std::size_t count;
    std::size_t bytes_each;
  };
  // Holds the server's error for an attempt().
  struct Rejection {
    ServerError error;
    bool is_deferred;  // a deferrable constraint has raised it after the last row
  };

  // `deleted` is the sink's option that says which elements delete the row with their key.
  RowWriter(Connection& connection, const Table& table, const detail::RowPredicate& deleted, Rows rows,
            detail::Shipment& shipment);

  // Returns the indices of the rows that have not been refused.
  std::vector<std::size_t> remaining() const;
  // Returns a number that is the same for rows with the same key.
  std::size_t key_of(std::size_t index) const { return keys_.empty() ? index : keys_[index]; }
  bool deletes(std::size_t index) const { return !deletes_.empty() && deletes_[index]; }
  // Returns whether a row has NULL in its key, so that it is appended instead of replacing a row.
  bool appends_null_key() const { return appends_null_key_; }
  // Returns the text of one field of a row, or nothing for NULL.
  std::optional<std::string> value_of(std::size_t index, std::size_t field) const;

  // Writes all of these rows and checks the constraints, or writes none and returns the server's error.
  std::optional<Rejection> attempt(Indices indices);
  // Encodes all rows without sending them, so that those which cannot be encoded are refused.
  void check_encoding();
  // Returns whether the server cannot even parse a value of this row.
  bool has_invalid_value(std::size_t index);

 private:
  const void* row_at(std::size_t index) const { return rows_.first + index * rows_.bytes_each; }
  // Calls `write_row` with the row. If that throws Error, it refuses the row and returns false.
  bool encode(std::size_t index, absl::FunctionRef<void(const void*)> write_row);
  void find_keys(const detail::RowPredicate& deleted);
  std::vector<std::size_t> last_of_each_key(Indices indices) const;
  void write(Indices indices);
  void copy(Indices indices);
  void send(Indices indices, const char* prefix = "");

  Connection& connection_;
  const Table& table_;
  const Rows rows_;
  detail::Shipment& shipment_;
  std::vector<std::size_t> all_fields_;
  // The next two vectors have an entry for each row if the sink has a key, and are empty otherwise.
  std::vector<std::size_t> keys_;
  std::vector<bool> deletes_;
  bool appends_null_key_ = false;
};

}  // namespace penstock::postgres
