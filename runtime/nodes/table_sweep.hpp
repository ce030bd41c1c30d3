// Knows what the sources of a table had at one moment, and decides which rows of look_up() are gone.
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

  bool has_caught_up() const { return has_caught_up_; }
  bool may_drop_rows() const { return !versions_.empty(); }
  // Returns nothing if the row is gone. Of two rows of one source, the one with the greater position counts.
  std::optional<std::size_t> position_of(RowOrigin origin) const;

 private:
  std::vector<std::shared_ptr<const TableVersion>> versions_;
  bool has_caught_up_ = false;
  bool has_all_refreshes_ = false;
  bool has_plain_source_ = false;
};

}  // namespace penstock::detail
