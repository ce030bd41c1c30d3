// Records how far a from_postgres() has read, and from which query and table, so that it can continue after an outage
// or a restart. State files contain all of these structs.
//
// The option `position` may name a column whose values grow, such as an id. *The position* is then that column's value
// in the last emitted row, and a *group* is all rows with one value. A *digest* is a hash by which the source
// recognises rows without storing them (rows.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/state/saved_table.hpp"
#include "runtime/connectors/postgres/source/rows.hpp"
#include "runtime/connectors/postgres/source/storage.hpp"

namespace penstock::postgres {

// Says how far the source has read. `column` is the option position, `value` is that column's value in the last emitted
// row, and `rows` counts the emitted rows.
struct Position {
  std::string column;
  std::optional<std::string> value;
  std::uint64_t rows = 0;
  // The next two members apply only without a position column. `digest` covers the emitted rows in their order.
  std::uint64_t digest = 0;
  // Whether the whole result was emitted.
  bool is_complete = false;
};

// Sums up the emitted rows that have one value in the position column.
struct RowGroup {
  std::string position;
  std::uint64_t rows = 0;
  std::uint64_t content = 0;  // the sum of ResultRow::content
  std::uint64_t bytes = 0;
};

// Holds all groups from the value `floor` up to the position. Each query reads these groups again on purpose. If they
// are unchanged, the table has not been replaced.
struct RecentGroups {
  // Drops the oldest groups, so that reading the others is cheap.
  void trim();

  std::optional<std::string> floor;  // none if there are no older rows
  std::vector<RowGroup> groups;
};

// Describes the query and the table that the Position belongs to, so that the source notices if they are replaced.
// Older state files lack this struct.
struct Origin {
  std::uint64_t query = 0;  // Query::digest
  Storage storage;
  std::uint64_t content = 0;  // without a position column: the sum of Digest::summand() of the emitted rows
  // The remaining members apply to a source with a position column.
  std::uint64_t content_columns = 0;  // Selection::content_columns(), or 0 if only the position is known
  std::uint64_t key_columns = 0;
  RecentGroups recent;
  RowGroup first;                // only the first emitted row
  bool is_reloading = false;     // the table of a look_up() may still have rows from before rewind()
  bool is_inside_group = false;  // the result had further rows at the position
  bool was_empty = false;  // the last result had no row up to the position. `recent` and `storage` are from before
};

// A RowMark identifies an emitted row at the current position, by the digests of its cells and of its key. Further rows
// with that position may appear later, and the marks tell them from the emitted ones.
struct RowMark {
  std::uint64_t content = 0;
  std::uint64_t key = 0;
};

inline RowMark mark_of(const ResultRow& row) { return {digest_of(row.cells).summand(), row.key}; }

// Holds the marks of all emitted rows at the current position. There may be millions, so they are kept in blocks, and a
// snapshot writes only the new ones. The class is not thread-safe.
class RowMarks {
 public:
  void add(RowMark mark);
  void clear();
  std::vector<RowMark> all() const;
  // Saves or loads the marks. `is_in_file` is false when loading an older state file, which has none.
  void saves(SavedState& saved, bool is_in_file);

 private:
  using Blocks = detail::SavedTable<std::vector<RowMark>>;

  Blocks table_;
  std::deque<Blocks::Row> blocks_;
  // The newest marks, which do not fill a block yet.
  std::vector<RowMark> rest_;
};

// Holds everything that a snapshot saves of the source. Use it on the loop's thread.
struct Progress {
  bool has_begun() const { return position.value || position.rows > 0 || position.is_complete; }
  // Goes back to the beginning of the same query.
  void rewind();
  void saves(SavedState& saved);

  Position position;
  Origin origin;
  RowMarks marks;
};

}  // namespace penstock::postgres
