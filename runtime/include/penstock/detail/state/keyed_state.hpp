// The container in which a node keeps one value for each key, and which snapshots save key by key.
//
//   void receive(const Sale& sale, Delivery&) { counts_.emplace(sale.shop).change() += 1; }
//
//   void saves(SavedState& saved) override {
//     const auto keys = saved.keys<std::string>();
//     const auto counts = saved.type<long>();
//     counts_.saves(
//         saved, keys, [&](long& count) { counts.write(count); },
//         [&](const std::string& shop) { counts_.emplace(shop, counts.read()); });
//   }
//
//   KeyedState<std::string, long> counts_;
//
// paned_state.hpp has the variant with one value for each key and window, and grouped_state.hpp the variant with any
// number of values for each key.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tables/key_map.hpp"
#include "penstock/detail/tables/linked_list.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// The value of one key. Read it with * and ->, and write it through change(), so that the next snapshot saves it. A row
// never moves, so a node may keep pointers to it until it erases the key.
template <class K, class V>
class KeyedRow : public SavedTable<V>::Row {
  using Base = typename SavedTable<V>::Row;

 public:
  using Base::Base;

  const K& key() const { return *key_; }

 private:
  template <class, class, class>
  friend class KeyedRows;

  const K* key_ = nullptr;  // points into the entry of the map that has this row
};

// A row that a node can also keep in a LinkedList, to give its keys an order. Linking does not count as a change.
template <class K, class V>
struct ListedRow : KeyedRow<K, V>, ListLinks {
  using KeyedRow<K, V>::KeyedRow;
};

// Finds rows by their keys. All searches of KeyedState and PanedState go through this class, and only these two add
// rows. An iterator refers to an Entry, and stays valid until that is erased. The order of the entries is unspecified.
template <class K, class Row, class Map = KeyMap<K, Row>>
class KeyedRows : Map {
 public:
  using Entry = std::pair<const K, Row>;

  using Map::begin;
  using Map::contains;
  using Map::empty;
  using Map::end;
  using Map::erase;
  using Map::find;
  using Map::size;

  // Erases a row, which costs one search. Erasing by an iterator costs none.
  void erase(Row& row) { Map::erase(find(row.key())); }

  // These two load the memory that find(key) needs into the cache, and change nothing. Call prefetch() for a batch of
  // keys, and then prefetch_entry() for the same keys. They do nothing unless the map is a hash table.
  void prefetch([[maybe_unused]] const K& key) const {
    if constexpr (requires(const Map& map) { map.prefetch(key); }) Map::prefetch(key);
  }
  void prefetch_entry([[maybe_unused]] const K& key) const {
    if constexpr (requires(const Map& map) { map.prefetch_entry(key); }) Map::prefetch_entry(key);
  }
  // Does both for many keys. It requires a FlatMap.
  template <std::size_t kMost>
  void prefetch_all(const K* first, std::size_t stride, std::size_t count) const {
    Map::template prefetch_all<kMost>(first, stride, count);
  }

 private:
  template <class, class, class, class>
  friend class KeyedState;
  template <class, class, class>
  friend class PanedState;

  template <class Key, class... Parts>
  Entry& add_row(Key&& key, Parts&&... parts) {
    Entry& entry = *Map::try_emplace(std::forward<Key>(key), std::forward<Parts>(parts)...).first;
    entry.second.key_ = std::addressof(entry.first);
    return entry;
  }
};

// A map from keys to values that knows which of them have changed since the last snapshot. A saved row consists of the
// key and the bytes that the node writes. When the number of shards changes, the container loads only the keys of its
// own shard, so a node never sees the others.
//
// OwnRow is KeyedRow or a class that derives from it. Map needs the functions of a KeyMap, and its entries must not
// move. The container is not thread-safe.
template <class K, class V, class OwnRow = KeyedRow<K, V>, class Map = KeyMap<K, OwnRow>>
class KeyedState : SavedTable<V>, public KeyedRows<K, OwnRow, Map> {  // the table comes first, to outlive the rows
  using Table = SavedTable<V>;

 public:
  using Row = OwnRow;
  using Rows = KeyedRows<K, Row, Map>;

  using Table::load_in_any_order;
  using Table::put_before;
  using Table::reorder;

  // Returns the row of the key. A new key gets the value V{parts...}, and a known key keeps its value.
  template <class Key, class... Parts>
  Row& emplace(Key&& key, Parts&&... parts) {
    auto& entry = this->add_row(std::forward<Key>(key), static_cast<Table&>(*this), std::forward<Parts>(parts)...);
    Table::note_new_key(entry.first);
    return entry.second;
  }

  // Empties the container, and returns its rows, which keep their addresses. Snapshots contain each row until it is
  // destroyed or its leave() is called. The result must not outlive the container.
  Rows take_all() { return std::exchange(static_cast<Rows&>(*this), Rows()); }

  // Saves each changed row: first its key, and then the rest with write(value). Or it loads all rows: after each key,
  // read(key) must read the rest and emplace() the key. If two loaded rows have the same key, the load fails, or with
  // kMerge or kContinue read() gets both.
  template <class Write, class Read>
  void saves(SavedState& saved, const SavedValues<K>& keys, const Write& write, const Read& read,
             EqualKeys equal = EqualKeys::kRefuse) {
    const auto write_row = [&](const Row& row, V& value) {
      keys.write(row.key());
      write(value);
    };
    const auto read_row = [&] {
      K key = keys.read();
      if (admits(saved, key, equal)) read(std::move(key));
    };
    Table::template saves_rows<Row>(saved, this->size(), write_row, read_row, equal);
  }

  // Does the same as saves() for rows that do not begin with a key of SavedState::keys(). write(row, value) writes the
  // whole row, and read_key() reads as much as it needs to return the key. Both must call SavedState::row_key().
  template <class Write, class ReadKey, class Read>
  void saves_with_own_keys(SavedState& saved, const Write& write, const ReadKey& read_key, const Read& read) {
    const auto read_row = [&] {
      K key = read_key();
      if (admits(saved, key, EqualKeys::kRefuse)) read(std::move(key));
    };
    Table::template saves_rows<Row>(saved, this->size(), write, read_row, EqualKeys::kRefuse);
  }

 private:
  // Returns whether the node gets the row that is being loaded. The table refuses a row of this shard that adds no key.
  bool admits(const SavedState& saved, const K& key, EqualKeys equal) {
    return !saved.is_foreign_row() && (equal != EqualKeys::kRefuse || this->find(key) == this->end());
  }
};

}  // namespace penstock::detail
