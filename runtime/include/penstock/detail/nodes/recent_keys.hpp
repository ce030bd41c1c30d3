// A map that remembers the order in which its keys were last used.
#pragma once

#include <concepts>
#include <cstddef>
#include <utility>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/error.hpp"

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
    if constexpr (std::equality_comparable<Key>) {
      if (!(key == key)) throw Error("a key must equal itself, and NaN does not");
    }
    auto found = table_.find(key);
    if (found == table_.end()) {
      found = table_.try_emplace(key, make).first;
      found->second.key = &found->first;
    } else if (&found->second == newest_) {
      return newest_->value;
    } else {
      unlink(found->second);
    }
    link(found->second);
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
    table_.erase(table_.find(*slot.key));
  }

 private:
  struct Slot {
    template <class Make>
    explicit Slot(Make& make) : value(make()) {}

    Value value;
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
  Slot* oldest_ = nullptr;
  Slot* newest_ = nullptr;
};

}  // namespace penstock::detail
