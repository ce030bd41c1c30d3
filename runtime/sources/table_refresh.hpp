// Compares the results of a source that reads a whole table again and again.
//
// Each distinct row gets a RowOrigin, which travels as the partition in the stamp of its element. After a complete
// result, the source publishes the origins that are left, and look_up() drops the other rows. So no unchanged row is
// emitted again, and the source need not know the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/nodes/row_origin.hpp"
#include "penstock/detail/tables/flat_table.hpp"
#include "runtime/nodes/table_version.hpp"

namespace penstock::detail {

// Remembers a digest of each row in the last result of one source. A result is one complete reading of the table:
// begin(), then note() for each row, and end(). Not thread-safe.
class TableRefresh {
 public:
  struct Noted {
    RowOrigin origin;
    bool is_new;
  };

  TableRefresh();

  // Returns the version that holds until the end of the first result.
  std::shared_ptr<const TableVersion> first_version() const;
  // Makes all rows count as new again.
  void restart();
  void begin();
  bool has_begun() const { return has_begun_; }
  Noted note(std::uint64_t digest);
  // Ends the result, and returns the rows that the table has now. Returns null if the result equals the one before.
  std::shared_ptr<const TableVersion> end();

 private:
  struct Known {
    Noted noted;
    std::uint64_t result;  // the number of the last result that had the row
    std::size_t position;
  };

  FlatMap<std::uint64_t, Known> by_digest_;
  RowOrigin last_;
  std::uint64_t result_ = 0;  // counts the results that had rows
  std::size_t rows_ = 0;      // the number of rows in the present result
  std::size_t rows_before_ = 0;
  bool has_begun_ = false;
  bool has_changed_ = true;
};

// Says that the source emits its whole table in this run, before it has caught up. If all sources of a table do,
// look_up() then drops the rows of earlier runs.
void announce_whole_table(NodeBase& source);

}  // namespace penstock::detail
