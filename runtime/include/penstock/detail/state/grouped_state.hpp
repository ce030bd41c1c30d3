// The variant of KeyedState that has any number of values for each key, such as sessions or the elements of a join.
#pragma once

#include <utility>

#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tables/key_map.hpp"
#include "penstock/detail/tables/slabs.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// The keys of one or more GroupedStates. A Group is the node's index of the rows of one key, and is not saved.
template <class K, class Group>
using KeyGroups = KeyMap<K, Group>;

// Rows that have ids, and that snapshots save one by one, each with its key. V has a member `owner`, which points to
// the entry of that key in a KeyGroups. The node keeps the ids in the groups, and erases a key after its last row.
// The groups are no part of this class, so that both inputs of a join can share them.
//
// A saved row consists of its key and the bytes that the node writes. Like KeyedState, the container loads only the
// keys of its own shard. Rows never move.
template <class V>
class GroupedState {
 public:
  using Row = typename SavedTable<V>::Row;

  Row& operator[](SlabId id) const { return rows_[id]; }
  // Adds a row with the value V{parts...}.
  template <class... Parts>
  SlabId emplace(Parts&&... parts) {
    return rows_.emplace(table_, std::forward<Parts>(parts)...);
  }
  void erase(SlabId id) { rows_.erase(id); }

  // Saves each changed row, whose rest write(value) writes. Or it loads all rows: it adds each key to `groups`, and
  // read(owner) must read the rest and emplace() a row. The load fails if read() adds none.
  template <class K, class Groups, class Write, class Read>
  void saves(SavedState& saved, const SavedValues<K>& keys, Groups& groups, const Write& write, const Read& read) {
    const auto write_row = [&](V& value) {
      keys.write(value.owner->first);
      write(value);
    };
    table_.saves(saved, rows_.size(), write_row, [&] {
      K key = keys.read();
      if (!saved.is_foreign_row()) read(*groups.try_emplace(std::move(key)).first);
    });
  }

 private:
  SavedTable<V> table_;
  Slabs<Row> rows_;
};

}  // namespace penstock::detail
