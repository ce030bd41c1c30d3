// Chooses the new rows in a result of from_postgres() with the option position, and checks that the saved position
// belongs to this table. A position from a table that was replaced would silently skip rows.
//
// A group is all rows with one value of the position column. The result begins with the most recent groups that were
// emitted. If these are unchanged, the table is the same, wherever it is stored. If they differ, the table's statistics
// (Storage) tell whether updates and deletes explain that.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/connectors/postgres/source/equal_positions.hpp"
#include "runtime/connectors/postgres/source/result_cursor.hpp"
#include "runtime/connectors/postgres/source/warnings.hpp"

namespace penstock::postgres {

// Returns the rows that the next query must read. `is_first` is true for the first query since the source started.
RowRange range_after(const Progress& progress, bool is_first);
// Moves the position past a row that is emitted.
void advance(Progress& progress, const ResultRow& row);

// Filters the pieces of one result, in order. It compares the rows up to the position with the Progress. At the first
// row after them, it gives its warnings and updates the Progress, and all later rows pass. Use it on the loop's thread.
class PositionFilter {
 public:
  PositionFilter(const Query& query, Progress& progress, TableInspection inspection, SourceWarnings& warn,
                 bool may_read_again);

  // Leaves only the new rows in the piece. Returns false if the source must read from the beginning.
  bool keep_new(Piece& piece);

 private:
  void compare(const ResultRow& row);
  void compare_group(bool is_at_position);
  bool finish_old_rows(std::vector<ResultRow>& added);
  bool has_started_again() const;
  bool looks_replaced() const;
  void warn_of_changes(const EqualPositions::Outcome& equal);
  void warn_of_doubts(const EqualPositions::Outcome& equal);
  std::string position_text() const;

  const Query& query_;
  Progress& progress_;
  const TableInspection inspection_;
  SourceWarnings& warn_;
  const bool may_read_again_;  // reading from the beginning does no harm
  const Origin before_;
  const bool is_comparable_;
  EqualPositions equal_;
  RecentGroups found_;
  RowGroup group_;                   // the group that is being read
  RowGroup emitted_;                 // the part of the group at the position that is not new
  const RowGroup* known_ = nullptr;  // group_ as it was before
  std::uint64_t group_rows_ = 0;
  // The next three members count groups.
  std::uint64_t same_ = 0;
  std::uint64_t changed_ = 0;
  std::uint64_t late_ = 0;  // groups with rows that were never emitted
  std::string first_late_;
  bool has_old_rows_;
  bool has_newest_ = false;
  bool is_newest_same_ = false;
  bool is_past_old_rows_ = false;
};

}  // namespace penstock::postgres
