// Change<T>: an insertion, an update or a deletion of a row of type T.
//
// parse_change() and parse_row() of schemas.hpp return changes, and table() of table.hpp applies them. A program can also
// make its own. Table::changes() emits only upserts and deletions.
//
// Example:
//
//   edits.emit(penstock::Change<Account>::upsert({.id = 7, .owner = "ada"}));
//   edits.emit(penstock::Change<Account>::deletion({.id = 7}));
#pragma once

#include <cstdint>
#include <type_traits>
#include <utility>

namespace penstock {

// The effect of a change on a table. State files contain these numbers.
enum class ChangeKind : std::uint8_t {
  kUpsert,      // adds the row, or replaces the one with its key
  kDeletion,    // deletes the row with the same key
  kTruncation,  // deletes all rows
  kNone,        // does nothing
};

// One change of a table.
template <class T>
struct Change {
  // Returns a change that adds the row, or replaces the one with its key.
  static Change upsert(T row) { return {std::move(row), ChangeKind::kUpsert}; }
  // Returns a change that deletes the row with the same key. The other members of `row` do not matter.
  static Change deletion(T row) { return {std::move(row), ChangeKind::kDeletion}; }

  // Whether it deletes one row.
  bool is_deletion() const { return kind == ChangeKind::kDeletion; }

  // The new row. A deletion has at least its key, and in Table::changes() the whole deleted row.
  T row = {};
  ChangeKind kind = ChangeKind::kUpsert;
  // Bit n is set if the message had no value for member n of `row`. In an upsert, such members keep their old values.
  std::uint32_t missing = 0;
  // The place of the change in the database's log, or 0. It only orders a truncation among the changes of other partitions.
  std::int64_t position = 0;
};

template <class K, class Row>
class Table;  // defined in <penstock/table.hpp>

namespace detail {

// The row of a Change, or the type itself.
template <class T>
struct RowOfChange : std::type_identity<T> {};
template <class T>
struct RowOfChange<Change<T>> : std::type_identity<T> {};

}  // namespace detail
}  // namespace penstock
