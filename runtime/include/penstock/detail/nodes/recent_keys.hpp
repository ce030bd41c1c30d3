// A map that remembers the order in which its keys were last used.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/saved_table.hpp"

namespace penstock::detail {

// It never drops keys itself; the caller does. References to values stay valid.
template <class Key, class Value>
class RecentKeys {
 public:
  RecentKeys() = default;
  RecentKeys(const RecentKeys&) = delete;
  RecentKeys& operator=(const RecentKeys&) = delete;

  std::size_t size() const { return table_.size(); }

  // Returns the value of `key` and marks the key as the most recent. Calls make() for a new key. A map that
  // is never saved and never drops keys need not keep the order.
  template <class Make>
  Value& use(const Key& key, Make make, bool keeps_order = true) {
    auto found = table_.find(checked_key(key));
    if (found == table_.end()) {
      found = table_.try_emplace(key, rows_, make).first;
      found->second.row.change().key = &found->first;
      link(found->second);
    }
    Slot& slot = found->second;
    Value& value = slot.row.change().value;
    if (keeps_order && &slot != newest_) {
      unlink(slot);
      link(slot);
    }
    return value;
  }

  // Returns null for an unknown key. It does not count as a use.
  const Value* find(const Key& key) const {
    const auto found = table_.find(key);
    return found != table_.end() ? &found->second.row->value : nullptr;
  }

  const auto& by_key() const { return table_; }

  // Requires a known key.
  void erase(const Key& key) {
    const auto found = table_.find(key);
    unlink(found->second);
    table_.erase(found);
  }

  // These require that the map is not empty.
  const Value& oldest() const { return oldest_->row->value; }
  template <class Last>
  void drop_oldest(Last last_use) {
    Slot& slot = *oldest_;
    slot.row.leave();
    unlink(slot);
    last_use(slot.row.change().value);
    table_.erase(table_.find(*slot.row->key));
  }
  void drop_oldest() {
    drop_oldest([](Value&) {});
  }

  // Saves the keys that were used since the last snapshot, which are the most recent ones, with write(value). Or loads
  // all keys: read(key) must use() the key.
  template <class Write, class Read>
  void saves(SavedState& saved, const SavedValues<Key>& keys, const Write& write, const Read& read,
             EqualKeys equal = EqualKeys::kRefuse) {
    rows_.reorder();
    for (Slot* slot = newest_; slot != nullptr && slot->row.has_changed(); slot = slot->older)
      rows_.put_before(slot->row);
    const auto write_entry = [&](Entry& entry) {
      keys.write(*entry.key);
      write(entry.value);
    };
    const auto read_entry = [&] {
      const Key key = keys.read();
      if (!saved.is_foreign_row()) read(key);
    };
    rows_.saves(saved, size(), write_entry, read_entry, equal);
  }

 private:
  struct Entry {
    template <class Make>
    explicit Entry(Make& make) : value(make()) {}

    Value value;
    const Key* key = nullptr;
  };
  struct Slot {
    template <class Make>
    Slot(SavedTable<Entry>& rows, Make& make) : row(rows, make) {}

    typename SavedTable<Entry>::Row row;
    Slot* older = nullptr;
    Slot* newer = nullptr;
  };

  void link(Slot& slot) {
    slot.older = newest_;
    slot.newer = nullptr;
    (newest_ != nullptr ? newest_->newer : oldest_) = &slot;
    newest_ = &slot;
  }
  void unlink(Slot& slot) {
    (slot.older != nullptr ? slot.older->newer : oldest_) = slot.newer;
    (slot.newer != nullptr ? slot.newer->older : newest_) = slot.older;
  }

  SavedTable<Entry> rows_;
  KeyMap<Key, Slot> table_;
  Slot* oldest_ = nullptr;
  Slot* newest_ = nullptr;
};

}  // namespace penstock::detail
