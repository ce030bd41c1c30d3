// A node may have millions of values, of which few change between two snapshots. If it keeps them as the *rows* of a
// SavedTable, each snapshot writes only the rows that were created, changed or destroyed since the last one.
// KeyedState, Stored and the other containers of saved values are built on this class.
#pragma once

#include <cstddef>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/state/saved_rows.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// A set of values that snapshots save as separate rows. The node keeps the rows in containers of its choice, whose
// entries do not move. A row notes by itself when it is created, changed or destroyed, so the node cannot forget that.
// The table must outlive its rows.
//
// A node with keys uses KeyedState instead, which also skips the rows of other shards.
template <class V>
class SavedTable : public SavedRows {
 public:
  // One value. It is constant except through change() and take(), so no change can escape the next snapshot.
  class Row : public SavedRow {
   public:
    template <class... Parts>
    explicit Row(SavedTable& table, Parts&&... parts) : SavedRow(table), value_{std::forward<Parts>(parts)...} {
      touch();
    }

    const V& operator*() const { return value_; }
    const V* operator->() const { return &value_; }
    // Marks the row as changed. The reference may be used until the next snapshot.
    V& change() {
      touch();
      return value_;
    }
    // Moves the value out of a row that is about to be destroyed.
    V take() {
      leave();
      return std::move(value_);
    }

   private:
    friend SavedTable;
    V value_;
  };

  // Calls write(value) for each changed row when saving, and read() for each stored row when loading. read() must
  // create one Row, with two exceptions: the row belongs to another shard (SavedState::is_foreign_row()), or the node
  // already has a row with that key. `equal` says whether the second case is an error. `size` is the number of rows
  // that the node has.
  template <class Write, class Read>
  void saves(SavedState& saved, std::size_t size, const Write& write, const Read& read,
             EqualKeys equal = EqualKeys::kRefuse) {
    saves_with(saved, size, {&write, &call_write<Write>, &read, &call_read<Read>}, equal);
  }

 protected:
  // Does the same as saves() for a table whose rows all have the derived class OwnRow. It calls write(row, value).
  template <class OwnRow, class Write, class Read>
  void saves_rows(SavedState& saved, std::size_t size, const Write& write, const Read& read, EqualKeys equal) {
    saves_with(saved, size, {&write, &call_write_row<OwnRow, Write>, &read, &call_read<Read>}, equal);
  }

 private:
  template <class OwnRow, class Write>
  static void call_write_row(const void* write, SavedRow& row) {
    (*static_cast<const Write*>(write))(static_cast<const OwnRow&>(row), static_cast<Row&>(row).value_);
  }
  template <class Write>
  static void call_write(const void* write, SavedRow& row) {
    (*static_cast<const Write*>(write))(static_cast<Row&>(row).value_);
  }
  template <class Read>
  static void call_read(const void* read) {
    (*static_cast<const Read*>(read))();
  }
};

}  // namespace penstock::detail
