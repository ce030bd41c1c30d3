// A map that remembers the order in which its keys were last used.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/keyed_state.hpp"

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
    const auto found = table_.find(checked_key(key));
    Row& row = found != table_.end() ? found->second : add(key, make);
    Value& value = row.change().value;
    if (keeps_order) by_use_.move_to_back(row);
    return value;
  }

  // Adds a new key like use(), and returns true. A known key does not count as used, so no snapshot saves it again.
  template <class Make>
  bool add_if_new(const Key& key, Make make) {
    const std::size_t before = size();
    Row& row = table_.emplace(checked_key(key), make);
    if (size() == before) return false;
    by_use_.push_back(row);
    return true;
  }

  // Returns null for an unknown key. It does not count as a use.
  const Value* find(const Key& key) const {
    const auto found = table_.find(key);
    return found != table_.end() ? &found->second->value : nullptr;
  }

  const auto& by_key() const { return table_; }

  // Requires a known key.
  void erase(const Key& key) {
    const auto found = table_.find(key);
    by_use_.erase(found->second);
    table_.erase(found);
  }

  // These require that the map is not empty.
  const Value& oldest() const { return (*by_use_.first())->value; }
  template <class Last>
  void drop_oldest(Last last_use) {
    Row& row = *by_use_.first();
    row.leave();
    by_use_.erase(row);
    last_use(row.change().value);
    table_.erase(row);
  }
  void drop_oldest() {
    drop_oldest([](Value&) {});
  }

  // Saves the keys that were used since the last snapshot, which are the most recent ones, with write(value). Or loads
  // all keys: read(key) must use() the key.
  template <class Write, class Read>
  void saves(SavedState& saved, const SavedValues<Key>& keys, const Write& write, const Read& read,
             EqualKeys equal = EqualKeys::kRefuse) {
    table_.reorder();
    for (Row* row = by_use_.last(); row != nullptr && row->has_changed(); row = by_use_.before(row))
      table_.put_before(*row);
    const auto write_entry = [&](Entry& entry) { write(entry.value); };
    table_.saves(saved, keys, write_entry, read, equal);
  }

 private:
  struct Entry {
    template <class Make>
    explicit Entry(Make& make) : value(make()) {}

    Value value;
  };
  using Row = ListedRow<Key, Entry>;

  template <class Make>
  Row& add(const Key& key, Make& make) {
    Row& row = table_.emplace(key, make);
    by_use_.push_back(row);
    return row;
  }

  KeyedState<Key, Entry, Row> table_;
  LinkedList<Row> by_use_;  // the most recent key is the last
};

}  // namespace penstock::detail
