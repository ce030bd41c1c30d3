// The table of look_up(), which has the latest row of each key.
//
// A *refreshing* source, such as from_postgres() with the option `refresh`, reads its whole table again and again. The
// rows that it no longer finds must leave this table too. So each row has an *origin* that identifies it at its source
// (row_origin.hpp), and a *sweep* says which origins are gone (runtime/nodes/table_sweep.hpp). A *tombstone* is a row
// that says that its key has no value.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/nodes/row_choice.hpp"
#include "penstock/detail/state/keyed_state.hpp"

namespace penstock::detail {

// Stores one row for each key. A new row replaces the old one, unless it comes from a refreshing source: then RowChoice
// decides which row counts. A replaced entry is destroyed and made again, so Row need not be assignable. A tombstone
// from a refresh stays as an entry, and readers must skip it.
template <class K, class Row>
class LatestRows {
 public:
  // The row that counts for a key.
  struct Entry {
    Row row;
    Token token;
    // It is mutable because a sweep visits each entry, and replaces only those whose row changes.
    mutable RowChoice choice;
  };

  std::size_t size() const { return by_key_.size(); }
  // Returns null for an unknown key.
  const Entry* find(const K& key) const {
    const auto found = by_key_.find(key);
    return found != by_key_.end() ? &*found->second : nullptr;
  }

  const auto& by_key() const { return by_key_; }

  // set(), erase() and apply() return the tokens of the rows that have left. Release them last, because their callbacks
  // may emit.
  Token set(K key, Row row, Token token, RowOrigin origin, bool is_tombstone) {
    // Only a row from a refreshing source competes with the old row of its key. Any other row simply replaces it.
    const Entry* const old = is_refreshed_row(origin) ? find(key) : nullptr;
    if (old == nullptr) return put(std::move(key), std::move(row), std::move(token), RowChoice(origin, is_tombstone));
    Row chosen = copy_of(
        old->choice.add(std::addressof(old->row), std::addressof(row), origin, is_tombstone, kElementCalls<Row>));
    return put(std::move(key), std::move(chosen), std::move(token), std::move(old->choice));
  }
  Token erase(const K& key) {
    const auto old = by_key_.find(key);
    if (old == by_key_.end()) return {};
    Token token = old->second->token;
    by_key_.erase(old);
    return token;
  }
  // Removes the rows that the sweep reports as gone. If a key has another row left, that one takes over. Sets
  // `has_doubt` if a row stays that may have been deleted.
  std::vector<Token> apply(const TableSweep& sweep, bool& has_doubt) {
    std::vector<Token> tokens;
    // The loop may visit a replaced entry again, which does not change it.
    for (auto next = by_key_.begin(); next != by_key_.end();) {
      const K& key = next->first;
      const Entry& entry = *next->second;
      ++next;
      const RowChoice::Verdict verdict = entry.choice.apply(sweep);
      if (verdict == RowChoice::Verdict::kDoubtful) has_doubt = true;
      if (verdict == RowChoice::Verdict::kGone) tokens.push_back(erase(key));
      if (verdict != RowChoice::Verdict::kChanged) continue;
      Row chosen = copy_of(entry.choice.chosen());
      entry.choice.shrink();
      put(key, std::move(chosen), entry.token, std::move(entry.choice));
    }
    return tokens;
  }

  // Releases the tokens at the end of the stream. The rows stay, because the next run may need them.
  void release_tokens() {
    std::vector<Token> tokens;
    for (auto& [key, entry] : by_key_) {
      if (entry->token) tokens.push_back(std::move(entry.change().token));
    }
  }

  void saves(SavedState& saved, const SavedValues<K>& keys) {
    const auto rows = saved.type<Row>();
    const auto write = [&](Entry& entry) {
      rows.write(entry.row);
      // A *fallback* is a row that no source refreshes, and that counts again if the chosen row is deleted.
      if (const void* const fallback = entry.choice.save(saved)) rows.write(*static_cast<const Row*>(fallback));
    };
    by_key_.saves(saved, keys, write, [&](K&& key) {
      Row row = rows.read();
      RowChoice choice(kEarlierUnknownRow);
      if (choice.load(saved)) {
        const Row fallback = rows.read();
        choice.add_fallback(std::addressof(row), std::addressof(fallback), kElementCalls<Row>);
      }
      put(std::move(key), std::move(row), {}, std::move(choice));
    });
  }

 private:
  static Row copy_of(const void* row) { return *static_cast<const Row*>(row); }

  Token put(K key, Row&& row, Token token, RowChoice choice) {
    Token replaced = erase(key);
    by_key_.emplace(std::move(key), std::move(row), std::move(token), std::move(choice));
    return replaced;
  }

  KeyedState<K, Entry> by_key_;
};

}  // namespace penstock::detail
