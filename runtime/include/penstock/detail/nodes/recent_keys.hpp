// A map that remembers the order in which its keys were last used.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// It never drops keys itself; the caller does. References to values stay valid.
template <class Key, class Value>
class RecentKeys {
 public:
  RecentKeys() = default;
  RecentKeys(const RecentKeys&) = delete;
  RecentKeys& operator=(const RecentKeys&) = delete;

  std::size_t size() const { return table_.size(); }

  // Returns the value of `key` and marks the key as the most recent. Calls make() for a new key.
  template <class Make>
  Value& use(const Key& key, Make make) {
    auto found = table_.find(checked_key(key));
    if (found == table_.end()) {
      found = table_.try_emplace(key, make).first;
      found->second.key = &found->first;
    } else if (&found->second == newest_) {
      rows_.touch(newest_->row, newest_);
      return newest_->value;
    } else {
      unlink(found->second);
    }
    link(found->second);
    rows_.touch(newest_->row, newest_);
    return found->second.value;
  }

  // Returns null for an unknown key. It does not count as a use.
  const Value* find(const Key& key) const {
    const auto found = table_.find(key);
    return found != table_.end() ? &found->second.value : nullptr;
  }

  // Both require that the map is not empty.
  Value& oldest() { return oldest_->value; }
  void drop_oldest() {
    Slot& slot = *oldest_;
    unlink(slot);
    rows_.erase(slot.row);
    table_.erase(table_.find(*slot.key));
  }

  // Saves the keys that were used since the last snapshot, which are the most recent ones, with write(value). Or loads
  // all keys: read(key) must use() the key.
  void saves(SavedState& saved, const SavedValues<Key>& keys, absl::FunctionRef<void(Value&)> write,
             absl::FunctionRef<void(const Key&)> read) {
    rows_.reorder();
    for (Slot* slot = newest_; slot != nullptr && slot->row.change != 0; slot = slot->older)
      rows_.put_before(slot->row, slot);
    const auto write_slot = [&](void* slot, const void*) {
      keys.write(*static_cast<Slot*>(slot)->key);
      write(static_cast<Slot*>(slot)->value);
    };
    saved.rows(rows_, size(), write_slot, [&] { read(keys.read()); });
  }

 private:
  struct Slot {
    template <class Make>
    explicit Slot(Make& make) : value(make()) {}

    Value value;
    SavedRow row;
    const Key* key = nullptr;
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

  KeyMap<Key, Slot> table_;
  SavedRows rows_;
  Slot* oldest_ = nullptr;
  Slot* newest_ = nullptr;
};

}  // namespace penstock::detail
