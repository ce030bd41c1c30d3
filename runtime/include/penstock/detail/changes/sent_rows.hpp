// The rows that the output of a table has sent to its sink. It finds the changes that make them equal to the table.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "penstock/change.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/keyed_state.hpp"
#include "penstock/detail/state/stored_type.hpp"

namespace penstock::detail {

// Returns the *address* of a row, which is the key that it has in a destination with keys of its own. A row may move to another
// address, and several rows may share one for a while, for example if the changes of two partitions overtake each other.
template <class Row>
using AddressOf = std::function<std::string(const Row& row)>;

// Returns false also if the values cannot be encoded.
bool have_same_encoding(const StoredType& type, const void* a, const void* b);

// The present state of a key that has changed.
template <class Row>
struct ChangedRow {
  Row row = {};  // A deleted key keeps its last row here.
  bool is_deleted = false;
  bool is_rebuilt = false;  // The row is from the snapshot, and has not changed in this run.
};

template <class K, class Row>
class SentRows {
 public:
  using Changes = KeyMap<K, ChangedRow<Row>>;

  // address_of may be empty.
  explicit SentRows(AddressOf<Row> address_of) : address_of_(std::move(address_of)) { rows_.load_in_any_order(); }

  const Row* find(const K& key) const {
    const auto found = rows_.find(key);
    return found == rows_.end() ? nullptr : std::addressof(found->second->row);
  }
  // Says that the sink may have another version of this row, or none.
  void doubt(const K& key) {
    if (const auto found = rows_.find(key); found != rows_.end()) found->second.change().trust = Trust::kNone;
  }
  // Returns false if the sink has this version already. A deletion is always sent, because an earlier run may have sent the row.
  bool lacks(const K& key, const ChangedRow<Row>& changed) const {
    const auto found = rows_.find(key);
    if (changed.is_deleted || found == rows_.end()) return true;
    const Sent& sent = *found->second;
    return sent.trust < (changed.is_rebuilt ? Trust::kLoaded : Trust::kFull) ||
           !have_same_encoding(stored_type<Row>(), std::addressof(sent.row), std::addressof(changed.row));
  }
  // Adds a deletion for each sent row that `table` does not have.
  void add_deletions(Changes& table) const {
    for (const auto& [key, sent] : rows_) {
      if (!table.contains(key)) table.try_emplace(key, ChangedRow<Row>{sent->row, true});
    }
  }

  // Calls push(change) for each difference. Deletions come first, because a new row may take over a unique value of a deleted one.
  template <class Push>
  void send(const Changes& changes, const Push& push) {
    std::set<std::string> shared;
    for (const auto& [key, changed] : changes) {
      if (!changed.is_deleted && !address_of_) continue;
      const auto sent = rows_.find(key);
      if (sent == rows_.end()) {
        if (changed.is_deleted && is_last_at_address(changed.row, 0, shared)) push(Change<Row>::deletion(changed.row));
      } else if (changed.is_deleted || address_of_(sent->second->row) != address_of_(changed.row)) {
        Row before = sent->second.take().row;
        rows_.erase(sent);
        if (is_last_at_address(before, 1, shared)) push(Change<Row>::deletion(std::move(before)));
      }
    }
    // The destination may have the values of a row that has left a shared address. These are rare, so they have no index.
    for (auto sent = rows_.begin(); !shared.empty() && sent != rows_.end(); ++sent) {
      if (shared.contains(address_of_(sent->second->row))) push(Change<Row>::upsert(sent->second->row));
    }
    for (const auto& [key, changed] : changes) {
      if (changed.is_deleted || !lacks(key, changed)) continue;
      if (const auto sent = rows_.find(key); sent != rows_.end()) {
        sent->second.change() = {changed.row};
      } else {
        add(key, {changed.row});
      }
      push(Change<Row>::upsert(changed.row));
    }
  }

  void saves(SavedState& saved, const SavedValues<K>& keys, const SavedValues<Row>& rows) {
    const auto read = [&](const K& key) { add(key, {rows.read(), Trust::kLoaded}); };
    rows_.saves(
        saved, keys, [&](const Sent& sent) { rows.write(sent.row); }, read);
  }

 private:
  // A loaded row is from an earlier run, which may have sent a later version while it was ending.
  enum class Trust : char { kNone, kLoaded, kFull };
  struct Sent {
    Row row;
    Trust trust = Trust::kFull;
  };

  void add(const K& key, Sent sent) {
    if (address_of_) ++rows_at_.try_emplace(address_of_(sent.row)).first->second;
    rows_.emplace(key, std::move(sent));
  }

  // Lets a row leave its address, where it has counted for `counted` rows. If others remain, it adds the address to `shared`.
  bool is_last_at_address(const Row& row, std::size_t counted, std::set<std::string>& shared) {
    if (!address_of_) return true;
    const auto address = rows_at_.try_emplace(address_of_(row)).first;
    address->second -= counted;
    if (address->second > 0) {
      shared.insert(address->first);
      return false;
    }
    rows_at_.erase(address);
    return true;
  }

  const AddressOf<Row> address_of_;
  KeyedState<K, Sent> rows_;
  KeyMap<std::string, std::size_t> rows_at_;  // the number of rows that have each address
};

}  // namespace penstock::detail
