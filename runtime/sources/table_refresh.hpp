// A source such as from_postgres() can fill the table of a look_up() by reading all rows again and again. TableRefresh
// compares each reading, or *result*, with the one before. So the source emits no unchanged row again, and look_up()
// learns which rows have vanished. refreshing_source.cpp connects it to the source.
//
// Each distinct row gets an id, its RowOrigin, which travels in the stamp of its element in place of a partition. After
// a complete result, the source publishes a TableVersion with the ids that are left, and look_up() drops the other
// rows. For example, if the rows A, B are followed by A, C, the source emits only C, and the version lists A and C. The
// source need not know the keys of the table.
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
  // Adds a row to the present result. Returns its id, and whether the source must emit it.
  Noted note(std::uint64_t digest);
  // Ends the result, and returns the rows that the table has now. Returns null if the result equals the one before.
  std::shared_ptr<const TableVersion> end();

 private:
  struct Known {
    Noted noted;
    std::uint64_t result;  // the number of the last result that had the row
    std::size_t position;  // the row's position in that result, counted from 1
  };

  FlatMap<std::uint64_t, Known> by_digest_;
  RowOrigin last_;            // the newest id that was given out
  std::uint64_t result_ = 0;  // counts the results that had rows
  std::size_t rows_ = 0;      // the number of rows in the present result
  std::size_t rows_before_ = 0;
  bool has_begun_ = false;
  bool has_changed_ = true;  // a row is new or has moved since the last end()
};

// Says that the source will emit its whole table in this run, before it reports that it has caught up. If all sources
// of a table say so, look_up() then drops the rows of earlier runs.
void announce_whole_table(NodeBase& source);

}  // namespace penstock::detail
