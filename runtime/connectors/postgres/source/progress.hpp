// How far a from_postgres() has read, and what that belongs to. State files have all of these structs.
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

struct Position {
  std::string column;
  std::optional<std::string> value;
  std::uint64_t rows = 0;
  // Without a column:
  std::uint64_t digest = 0;
  bool is_complete = false;
};

// The emitted rows with one position.
struct RowGroup {
  std::string position;
  std::uint64_t rows = 0;
  std::uint64_t content = 0;  // the sum of ResultRow::content
  std::uint64_t bytes = 0;
};

// All groups from `floor` up to the position. Each query reads them again, to see that it has the same table.
struct RecentGroups {
  // Drops the oldest groups, so that reading the others is cheap.
  void trim();

  std::optional<std::string> floor;  // none if there are no older rows
  std::vector<RowGroup> groups;
};

// Older state files lack it.
struct Origin {
  std::uint64_t query = 0;  // Query::digest
  Storage storage;
  std::uint64_t content = 0;  // without a column: the sum of the summands of the emitted rows
  // With a column:
  std::uint64_t content_columns = 0;  // the digests of Selection. 0 if only the position is known
  std::uint64_t key_columns = 0;
  RecentGroups recent;
  RowGroup first;                // only the first emitted row
  bool is_reloading = false;     // the table of a look_up() may still have rows from before rewind()
  bool is_inside_group = false;  // the result had further rows at the position
  bool was_empty = false;  // the last result had no row up to the position. `recent` and `storage` are from before
};

// An emitted row at the position.
struct RowMark {
  std::uint64_t content = 0;
  std::uint64_t key = 0;
};

inline RowMark mark_of(const ResultRow& row) { return {digest_of(row.cells).summand(), row.key}; }

// There may be millions, so a snapshot writes only the new ones.
class RowMarks {
 public:
  void add(RowMark mark);
  void clear();
  std::vector<RowMark> all() const;
  void saves(SavedState& saved, bool is_in_file);

 private:
  using Blocks = detail::SavedTable<std::vector<RowMark>>;

  Blocks table_;
  std::deque<Blocks::Row> blocks_;
  std::vector<RowMark> rest_;
};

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
