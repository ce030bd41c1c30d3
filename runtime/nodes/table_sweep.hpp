// Decides which rows look_up() must delete from its table. A *refreshing* source reads its whole table again and again,
// and publishes after each reading which rows it has found (table_version.hpp). A table may have several sources, and
// rows from the snapshot of an earlier run. A *sweep* combines the news of all sources. TableLoad makes it, and the
// table then asks it about the origin (row_origin.hpp) of each row.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/graph/topology/table_paths.hpp"
#include "runtime/nodes/table_version.hpp"

namespace penstock::detail {

// An immutable record of the rows that all sources of a table had at one moment. Rows from an earlier run count as gone
// only when all sources have caught up, and would have sent them again. Apply a sweep only when the rows that were
// emitted before that moment have arrived.
class TableSweep {
 public:
  TableSweep() = default;
  explicit TableSweep(const std::vector<TableSource>& sources);
  bool operator==(const TableSweep&) const = default;

  // Whether all sources have read the input that they found at their start.
  bool has_caught_up() const { return has_caught_up_; }
  // Whether any refreshing source has completed a reading.
  bool may_drop_rows() const { return !versions_.empty(); }
  // Returns the position of the row in the last reading of its source, or nothing if the row is gone. A row that stays
  // for another reason gets 0. If two rows of one source have the same key, the greater position wins.
  std::optional<std::size_t> position_of(RowOrigin origin) const;
  // Whether a row with this origin stays only because the snapshot does not tell which of the sources it came from.
  bool doubts(RowOrigin origin) const {
    return origin == kEarlierUnknownRow && has_plain_source_ && has_caught_up_ && has_all_refreshes_;
  }

 private:
  std::vector<std::shared_ptr<const TableVersion>> versions_;
  bool has_caught_up_ = false;
  bool has_all_refreshes_ = false;  // Each refreshing source has completed a reading.
  bool has_plain_source_ = false;   // A source does not refresh, or a node combines its rows.
};

}  // namespace penstock::detail
