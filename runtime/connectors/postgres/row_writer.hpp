// Sends rows of one transaction of to_postgres() as COPY, INSERT and DELETE.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "penstock/detail/outbox/outbox.hpp"
#include "runtime/connectors/postgres/table.hpp"

namespace penstock::postgres {

// In ascending order.
using Indices = std::span<const std::size_t>;

// It refuses the rows that it cannot encode, and leaves them out.
class RowWriter {
 public:
  struct Rows {
    const char* first;
    std::size_t count;
    std::size_t bytes_each;
  };
  struct Rejection {
    ServerError error;
    bool is_deferred;  // a deferrable constraint has raised it after the last row
  };

  RowWriter(Connection& connection, const Table& table, const detail::RowPredicate& deleted, Rows rows,
            detail::Shipment& shipment);

  // The rows that have not been refused.
  std::vector<std::size_t> remaining() const;
  // Rows with the same key have the same number.
  std::size_t key_of(std::size_t index) const { return keys_.empty() ? index : keys_[index]; }
  bool deletes(std::size_t index) const { return !deletes_.empty() && deletes_[index]; }
  bool appends_null_key() const { return appends_null_key_; }
  std::optional<std::string> value_of(std::size_t index, std::size_t field) const;

  // Writes all of these rows and checks the constraints, or writes none.
  std::optional<Rejection> attempt(Indices indices);
  // Encodes all rows without sending them.
  void check_encoding();
  // Whether the server cannot even parse a value of this row.
  bool has_invalid_value(std::size_t index);

 private:
  const void* row_at(std::size_t index) const { return rows_.first + index * rows_.bytes_each; }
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
  // For each row, if there is a key:
  std::vector<std::size_t> keys_;
  std::vector<bool> deletes_;
  bool appends_null_key_ = false;
};

}  // namespace penstock::postgres
