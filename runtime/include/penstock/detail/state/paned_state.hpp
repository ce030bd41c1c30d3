// The container for a node that has one value for each key in each span of time, such as the income of each shop in
// each hour. The values of all keys for one span form a *pane*, and each value is a *row*. A snapshot writes only the
// rows that have changed. tumbling() and hopping() keep their windows in it. keyed_state.hpp has the container without
// panes.
#pragma once

#include <cstdint>
#include <utility>

#include "penstock/detail/state/keyed_state.hpp"
#include "penstock/detail/tables/numbered_list.hpp"

namespace penstock::detail {

// The value of one key in one pane. It stores the number of its pane, because a snapshot visits the changed rows
// directly, and not through their panes.
template <class K, class V>
struct PaneRow : KeyedRow<K, V> {
  using KeyedRow<K, V>::KeyedRow;

  std::int64_t pane = 0;
};

// The part of a pane that does not depend on its types.
struct PaneBase : NumberedValue {
  std::uint64_t last_use = 0;  // PaneEviction evicts the panes with the smallest values first.
};

// The rows of all keys for one span of time. A node derives its own class of panes from this one.
template <class K, class V>
struct KeyedPane : PaneBase {
  using Rows = KeyedRows<K, PaneRow<K, V>>;

  Rows rows;
};

// A list of panes in the order of their numbers, whose rows snapshots save as one table. Each pane has a map of its
// own, so a search touches only the keys of one span of time, and a whole pane leaves without any search.
//
// A saved row consists of the number of its pane, its key, and the bytes that the node writes. Empty panes are not
// saved. Like KeyedState, the container loads only the keys of its own shard. An extracted pane must not outlive it.
template <class K, class V, class Pane>
class PanedState : SavedTable<V>, public NumberedList<Pane> {  // the table comes first, to outlive the rows
  using Table = SavedTable<V>;

 public:
  using Row = PaneRow<K, V>;
  using Rows = KeyedRows<K, Row>;
  using Entry = std::pair<const K, Row>;

  PanedState() { Table::load_in_any_order(); }

  using Table::leave_upper_ids;

  // Returns the entry of the key in a pane of this list. A new key gets the value V{parts...}.
  template <class... Parts>
  Entry& emplace(Pane& pane, const K& key, Parts&&... parts) {
    Entry& entry = pane.rows.add_row(key, static_cast<Table&>(*this), std::forward<Parts>(parts)...);
    entry.second.pane = pane.number;
    Table::note_new_key(key);
    return entry;
  }

  // Saves each changed row: first its pane and key, and then the rest with write(value). Or it loads all rows:
  // pane_of(number) must find or add the pane, and read(pane, key) must read the rest and emplace() the key. The load
  // fails if a pane has a key twice, unless `equal` lets read() get both.
  template <class Write, class PaneOf, class Read>
  void saves(SavedState& saved, const SavedValues<K>& keys, const Write& write, const PaneOf& pane_of, const Read& read,
             EqualKeys equal = EqualKeys::kRefuse) {
    const auto write_row = [&](const Row& row, V& value) {
      write_place(saved, keys, row);
      write(value);
    };
    const auto read_row = [&]() __attribute__((cold)) {
      const auto number = static_cast<std::int64_t>(saved.number(0));
      const K key = keys.read();
      if (saved.is_foreign_row()) return;
      Pane& pane = pane_of(number);
      if (equal != EqualKeys::kRefuse || detail::find_out_of_line(pane.rows, key) == pane.rows.end()) read(pane, key);
    };
    Table::template saves_rows<Row>(saved, has_rows() ? 1 : 0, write_row, read_row, equal);
  }

  // Writes the start of a row.
  static void write_place(SavedState& saved, const SavedValues<K>& keys, const Row& row) {
    saved.number(static_cast<std::uint64_t>(row.pane));
    keys.write(row.key());
  }

  // Loads one row of a segment of EvictedRows, where rows follow each other. So read() returns the value even of a row
  // that is skipped. add(pane, key, value) must emplace() it. Returns whether the row was added.
  template <class Read, class PaneOf, class Add>
  bool read_evicted(SavedState& saved, const SavedValues<K>& keys, const Read& read, const PaneOf& pane_of,
                    const Add& add) {
    const auto number = static_cast<std::int64_t>(saved.number(0));
    const K key = keys.read();
    V value = read();
    if (saved.is_foreign_row()) return false;
    Pane& pane = pane_of(number);
    if (detail::find_out_of_line(pane.rows, key) != pane.rows.end()) return false;
    add(pane, key, std::move(value));
    return true;
  }

 private:
  bool has_rows() const {
    const Pane* pane = this->first();
    while (pane != nullptr && pane->rows.empty()) pane = this->after(pane);
    return pane != nullptr;
  }
};

}  // namespace penstock::detail
