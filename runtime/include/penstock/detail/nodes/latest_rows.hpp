// The table of look_up(): the latest row of each key.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/saved_table.hpp"

namespace penstock::detail {

template <class K, class Row>
class LatestRows {
 public:
  struct Entry {
    Row row;
    Token token;
    const K* key = nullptr;
  };

  std::size_t size() const { return by_key_.size(); }
  // Returns null for an unknown key.
  const Entry* find(const K& key) const {
    const auto found = by_key_.find(key);
    return found != by_key_.end() ? &*found->second : nullptr;
  }

  void set(K key, Row row, Token token) {
    Token replaced;  // released last, because its callback may emit
    if (const auto old = by_key_.find(key); old != by_key_.end()) {
      replaced = old->second->token;
      by_key_.erase(old);
    }
    auto& [own_key, entry] = *by_key_.try_emplace(std::move(key), saved_, std::move(row), std::move(token)).first;
    entry.change().key = &own_key;
  }

  // The rows stay, because the next run may need them.
  void release_tokens() {
    std::vector<Token> tokens;
    for (auto& [key, entry] : by_key_) {
      if (entry->token) tokens.push_back(std::move(entry.change().token));
    }
  }

  void saves(SavedState& saved, const SavedValues<K>& keys) {
    const auto rows = saved.type<Row>();
    const auto write = [&](Entry& entry) {
      keys.write(*entry.key);
      rows.write(entry.row);
    };
    saved_.saves(saved, size(), write, [&] {
      K key = keys.read();
      if (find(key) == nullptr) set(std::move(key), rows.read(), {});
    });
  }

 private:
  SavedTable<Entry> saved_;
  KeyMap<K, typename SavedTable<Entry>::Row> by_key_;
};

}  // namespace penstock::detail
