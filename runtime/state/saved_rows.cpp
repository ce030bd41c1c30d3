// Tracks which rows of a node's tables have changed, writes only these into a snapshot, and loads all rows after a
// restart.
//
// The store knows a row by a key that consists of its *group* and its id. The group is in the high bits, and says which
// of the node's tables has the row. The id is given out at the row's first snapshot.
//
// Each saved row also gets a *turn* from a counter of its table. Rows are loaded in the order of their turns, so that a
// queue keeps its order although ids are used again, unless the table needs no order. The turn 0 tells the store to
// erase the row.
//
// If a row has several entries, each has its own id and turn. The turns keep them in order when they are loaded.
#include "penstock/detail/state/saved_rows.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "penstock/detail/tables/flat_table.hpp"
#include "penstock/detail/tables/prefetch.hpp"
#include "penstock/error.hpp"
#include "runtime/state/evicted_rows.hpp"
#include "runtime/state/saves_call.hpp"
#include "runtime/tables/huge_pages.hpp"

namespace penstock {
namespace detail {
namespace {

// The keys of a group begin at a multiple of this number. A parameter named `group` is that first key.
constexpr std::uint64_t kRowsInGroup = std::uint64_t{1} << RowChange::kIdBits;

// A table that has too many changed rows asks for a snapshot again after each so many further ones.
constexpr std::size_t kRowsBetweenRequests = 4096;
constexpr std::size_t kRowsOfEstimate = 1024;

// Loads a row into the cache. Its key is usually just before it, and its value after it.
void prefetch_row(const SavedRow* row) {
  const auto address = reinterpret_cast<std::uintptr_t>(row);
  for (const std::uintptr_t line : {address - 32, address + 32, address + 96})
    prefetch_line(reinterpret_cast<const void*>(line));
}

// Reserves room for so many rows, of which the first kRowsOfEstimate follow the offset. The first rows may be unusually
// large, so the estimate has a limit.
void reserve_like_first_rows(std::string& bytes, std::size_t offset, std::size_t rows) {
  constexpr std::size_t kMostRowBytes = 256;
  const std::size_t row_bytes = std::min((bytes.size() - offset) / kRowsOfEstimate, kMostRowBytes);
  reserve_huge(bytes, offset + rows * (row_bytes + row_bytes / 8 + 1));
}

}  // namespace

// The changes of one table since the last snapshot, and the ids of its rows. A changed row is in `changed` exactly
// once, at the position that it stores. Ids are used again, so all lists are at most about as long as the most rows
// that the node has had.
struct RowChanges {
  // A range of ids that includes both ends.
  struct Ids {
    std::uint32_t first;
    std::uint32_t last;
  };

  // A changed row, with the hash by which an exchange has routed the element that changed it. If the row's own key has
  // another hash, the node and the exchange use different keys: see KeyPlacement.
  struct Routed {
    const SavedRow* row;
    std::uint64_t hash;
  };
  static constexpr std::size_t kMostRouted = 16;  // The limit applies to each snapshot.

  // Removes the null pointers from `changed`, and tells the rows their new positions.
  void compact() {
    std::erase(changed, nullptr);
    for (std::size_t i = 0; i < changed.size(); ++i) {
      prefetch_line(changed[std::min(i + 24, changed.size() - 1)]);
      changed[i]->change_ = static_cast<std::uint32_t>(i + 1);
    }
    holes = 0;
  }

  // Returns an unused id. It prefers that of an erased row, then one from a gap, and only then a new highest one.
  std::uint32_t new_id() {
    // This room lets the destructors of rows work without allocating.
    if (erased.capacity() <= ids_in_use) reserve_huge(erased, 2 * ids_in_use + 16);
    ++ids_in_use;
    if (free_ids.empty() && gaps.empty()) return ++last_id;
    if (free_ids.empty()) {
      const std::uint32_t id = gaps.back().last--;
      if (id == gaps.back().first) gaps.pop_back();
      return id;
    }
    const std::uint32_t id = free_ids.back();
    free_ids.pop_back();
    return id;
  }

  static bool is_stored(const SavedRow& row) { return row.id_ != 0; }

  // Gives a stored row the id of a further entry. Nothing changes if it throws.
  static void add_entry(SavedRow& row) {
    RowChanges& changes = *row.changes_;
    const std::uint32_t id = changes.new_id();
    try {
      changes.earlier.try_emplace(id, row.id_);
    } catch (...) {
      --changes.ids_in_use;
      throw;
    }
    row.id_ = id;
  }

  // Lets the next snapshot erase the entry with this id, and the earlier entries of its row.
  void erase_entries(std::uint32_t id) {
    while (id != 0) {
      erased.push_back(id);
      --ids_in_use;
      const auto before = earlier.empty() ? earlier.end() : earlier.find(id);
      if (before == earlier.end()) return;
      id = before->second;
      earlier.erase(before);
    }
  }

  // If the row is in `routed`, compares the hash of its key with the hash that the exchange has used, and tells
  // `placement`.
  void compare_with_route(const SavedRow& row, std::uint64_t hash) {
    const auto found = std::ranges::find(routed, &row, &Routed::row);
    if (found == routed.end()) return;
    if (found->hash != hash) placement->has_stray_key = true;
    placement->is_in_doubt = false;
  }

  // Returns the positions of the changed rows, in the order in which save() writes them. If they are many, that is the
  // order of their ids, in which they usually lie in memory, and which the store needs. New rows come last.
  std::vector<std::uint32_t> order_of_writing() const {
    constexpr std::uint32_t kUnchanged = UINT32_MAX;
    constexpr std::size_t kMostIdsForEachRow = 16;
    const bool is_by_id =
        last_id > 0 && changed.size() > kRowsOfEstimate && last_id / kMostIdsForEachRow < changed.size();
    std::vector<std::uint32_t> order;
    reserve_huge(order, (is_by_id ? last_id : 0) + changed.size());
    order.resize(is_by_id ? last_id : 0, kUnchanged);
    for (std::uint32_t i = 0; i < changed.size(); ++i) {
      if (is_by_id) prefetch_line(changed[std::min<std::size_t>(i + 24, changed.size() - 1)]);
      if (changed[i] == nullptr) continue;
      if (is_by_id && changed[i]->id_ != 0) {
        order[changed[i]->id_ - 1] = i;
      } else {
        order.push_back(i);
      }
    }
    std::erase(order, kUnchanged);
    return order;
  }

  // Writes the erased and changed rows. If write() throws, all rows stay changed, so that they keep their order.
  [[gnu::flatten]] void save(std::uint64_t group, SavesCall& call, absl::FunctionRef<void(SavedRow&)> write) {
    NodeChanges& to = *call.changes;
    reserve_huge(to.rows, to.rows.size() + erased.size() + changed.size() - holes);
    free_ids.insert(free_ids.end(), erased.begin(), erased.end());
    // An erased row has the turn 0 and no value.
    for (const std::uint32_t id : erased) to.rows.push_back({group | id, 0, 0, 0});
    erased.clear();
    const std::vector<std::uint32_t> order = order_of_writing();
    const std::size_t first_offset = to.values.bytes.size();
    const std::uint64_t first_turn = std::exchange(last_turn, last_turn + changed.size()) + 1;
    try {
      for (std::size_t i = 0; i < order.size(); ++i) {
        prefetch_line(&changed[order[std::min(i + 32, order.size() - 1)]]);
        prefetch_row(changed[order[std::min(i + 12, order.size() - 1)]]);
        // The first rows show how much room the others need, so that the bytes are not copied while they grow.
        if (i == kRowsOfEstimate) reserve_like_first_rows(to.values.bytes, first_offset, order.size());
        SavedRow& row = *changed[order[i]];
        const std::size_t offset = to.values.bytes.size();
        call.row = &row;
        write(row);
        // write() sets row_hash if the row has a key that must be checked.
        if (call.row_hash) compare_with_route(row, *std::exchange(call.row_hash, std::nullopt));
        if (row.id_ == 0) row.id_ = new_id();
        to.rows.push_back({group | row.id_, first_turn + order[i], offset, to.values.bytes.size() - offset});
        row.change_ = 0;
      }
    } catch (...) {
      compact();
      throw;
    }
    changed.clear();
    routed.clear();
    holes = 0;
    to.keys += ids_in_use;
  }

  // Loads the rows whose keys are in this range. With `has_order`, they come in the order in which they were saved.
  void load(std::uint64_t from, std::uint64_t to, bool has_order, SavesCall& call, absl::FunctionRef<void()> read,
            EqualKeys equal) {
    erased.reserve(call.rows->size());
    std::vector<Ids> used;
    const auto note_ids = [&](std::span<const LoadedRow> page) {
      for (const LoadedRow& row : page) {
        const auto id = static_cast<std::uint32_t>(row.key);
        if (id == 0) throw Error("the saved state has an invalid key");
        if (used.empty() || used.back().last != id - 1) used.push_back({id, id});
        used.back().last = id;
      }
    };
    const auto visit = [&](const LoadedRow& row) { load_row(row, call, read, equal); };
    if (has_order) {
      call.rows->visit_in_turn(from, to, note_ids, visit);
    } else {
      call.rows->visit_pages(from, to, [&](std::span<const LoadedRow> page) {
        note_ids(page);
        std::ranges::for_each(page, visit);
      });
    }
    std::ranges::sort(used, {}, &Ids::first);
    for (const Ids& ids : used) {
      if (ids.first > last_id + 1) gaps.push_back({last_id + 1, ids.first - 1});
      last_id = ids.last;
    }
  }

  void load_row(const LoadedRow& row, SavesCall& call, absl::FunctionRef<void()> read, EqualKeys equal) {
    Decoder in(row.value);
    call.in = &in;
    const std::size_t before = changed.size();
    read();
    // A row that read() has created is at the end of `changed`. Otherwise read() has met a key that it knew already.
    const bool is_new = changed.size() > before && changed.back()->id_ == 0;
    const bool continues = std::exchange(call.row, nullptr) != nullptr;
    if (!is_new && !continues && equal != EqualKeys::kMerge)
      throw Error("an upgrade or another key function gives two of its states the same key. Keep the keys distinct");
    if (!in.has_read_all()) call.check_input(true);
    last_turn = std::max(last_turn, row.turn);
    const auto id = static_cast<std::uint32_t>(row.key);
    // The next snapshot erases the entry from the store if the node has merged it into another row. It also does so if
    // an upgrade has converted a row that may have several entries, which is then written whole.
    if (equal == EqualKeys::kContinue ? call.rewrites_rows : !is_new) return erased.push_back(id);
    if (continues) earlier.try_emplace(id, changed.back()->id_);
    ++ids_in_use;
    changed.back()->id_ = id;
    // The store has this row already, so it does not count as changed, unless an upgrade has converted it.
    if (call.rewrites_rows) return;
    changed.back()->change_ = 0;
    changed.pop_back();
  }

  // Loads the rows of all former shards. They stay changed, because the new shard has saved none of them. The rows of
  // one former shard keep their order.
  void inherit(std::uint64_t from, std::uint64_t to, SavesCall& call, absl::FunctionRef<void()> read, EqualKeys equal) {
    // The former shards have all their pages in memory, so the values stay valid.
    std::vector<LoadedRow> in_turn;
    for (const StoredRows* const of_shard : call.reshard_input->rows) {
      of_shard->visit_pages(
          from, to, [&](std::span<const LoadedRow> page) { in_turn.insert(in_turn.end(), page.begin(), page.end()); });
    }
    std::ranges::stable_sort(in_turn, {}, &LoadedRow::turn);
    for (const LoadedRow& row : in_turn) {
      Decoder in(row.value);
      call.in = &in;
      const std::size_t before = changed.size() - holes;
      read();
      const bool is_new = changed.size() - holes > before;
      // The key belongs to another of the new shards, so read() must have skipped the row.
      if (std::exchange(call.is_foreign_row, false)) {
        if (is_new) throw Error("it has loaded a key of another shard");
        continue;
      }
      const bool continues = std::exchange(call.row, nullptr) != nullptr;
      if (!is_new && !continues && equal != EqualKeys::kMerge)
        throw Error("two states of the former shards have the same key. Keep the keys distinct");
      call.check_input(true);
    }
  }

  std::shared_ptr<const StoreLink> link;
  std::shared_ptr<KeyPlacement> placement;
  std::vector<Routed> routed;
  std::vector<SavedRow*> changed;       // An erased row leaves a null pointer.
  std::size_t holes = 0;                // This is the number of null pointers in `changed`.
  std::vector<std::uint32_t> erased;    // The next snapshot erases these ids from the store.
  std::vector<std::uint32_t> free_ids;  // New rows may take these ids.
  std::vector<Ids> gaps;                // These ids between loaded rows are free. There can be billions of them.
  // The id of each entry that continues a row leads to the id of the entry before it.
  FlatMap<std::uint32_t, std::uint32_t> earlier;
  std::uint32_t last_id = 0;
  std::uint64_t ids_in_use = 0;
  std::uint64_t last_turn = 0;
  std::size_t unordered = 0;  // The changes before this position still need put_before().
};

SavedRows::SavedRows() = default;
SavedRows::~SavedRows() = default;

// A node may have further tables whose keys have another type, and do not decide the shard.
void SavedRows::check_key(KeyHash hash, const void* key) {
  if (hash == changes_->placement->key_hash) changes_->placement->check(key);
}

void SavedRow::note() {
  std::vector<SavedRow*>& changed = changes_->changed;
  if (changed.size() == changed.capacity()) reserve_huge(changed, 2 * changed.size());
  changed.push_back(this);
  change_ = static_cast<std::uint32_t>(changed.size());
  if (change_ % kRowsBetweenRequests == 0 && change_ - changes_->holes >= kMostUnsavedRows && changes_->link->hurry)
    changes_->link->hurry();
  // For the first few changed rows, remember by which hash the exchange has routed the present element.
  if (!changes_->placement || changes_->routed.size() == RowChanges::kMostRouted) return;
  if (const auto hash = changes_->placement->route()) changes_->routed.push_back({this, *hash});
}

void SavedRow::forget() {
  RowChanges& changes = *std::exchange(changes_, nullptr);
  changes.erase_entries(std::exchange(id_, 0));
  if (change_ == 0) return;
  if (!changes.routed.empty())
    std::erase_if(changes.routed, [this](const RowChanges::Routed& each) { return each.row == this; });
  changes.changed[std::exchange(change_, 0) - 1] = nullptr;
  if (++changes.holes > changes.changed.size() / 2) changes.compact();
}

// Leaves one position for each changed row. put_before() then overwrites these positions from the back.
void SavedRows::reorder() {
  if (!changes_) return;
  changes_->changed.resize(changes_->changed.size() - std::exchange(changes_->holes, 0));
  changes_->unordered = changes_->changed.size();
}

void SavedRows::put_before(SavedRow& row) {
  row.change_ = static_cast<std::uint32_t>(changes_->unordered);
  changes_->changed[--changes_->unordered] = &row;
}

bool is_row_stored(const SavedState& saved) { return RowChanges::is_stored(*SavesCall::of(saved).row); }

void begin_next_entry(SavedState& saved) { RowChanges::add_entry(*SavesCall::of(saved).row); }

void continue_row(SavedState& saved, SavedRow& row) { SavesCall::of(saved).row = &row; }

std::ptrdiff_t position_in_row(const SavedState& saved) {
  const SavesCall& call = SavesCall::of(saved);
  return call.in != nullptr ? -static_cast<std::ptrdiff_t>(call.in->left()) : std::ssize(call.out->bytes);
}

}  // namespace detail

void detail::SavedRows::saves_with(SavedState& saved, std::size_t size, const Calls& calls, EqualKeys equal) {
  const auto write = [&](SavedRow& row) { calls.call_write(calls.write, row); };
  const auto read = [&] { calls.call_read(calls.read); };
  saved.rows(*this, size, write, read, equal);
}

// Describes, loads or saves the node's next table. Each row has its own bytes, so the function redirects the input or
// output of the call meanwhile.
void SavedState::rows(detail::SavedRows& rows, std::size_t size, absl::FunctionRef<void(detail::SavedRow&)> write,
                      absl::FunctionRef<void()> read, detail::EqualKeys equal) {
  const std::uint64_t group = detail::kRowsInGroup * call_.next_rows++;
  if (call_.is_describing()) {
    call_.state.has_state = true;
    if (size > 0) call_.state.spec.refusal = "has got elements already. Call persist() before the first emit()";
    return;
  }
  if (!rows.changes_) rows.changes_.reset(new detail::RowChanges);
  rows.changes_->placement = call_.state.placement;
  rows.changes_->link = call_.state.link;
  if (is_loading()) {
    Decoder* const state = call_.in;
    const std::uint64_t end = group + (rows.has_all_ids_ ? detail::kRowsInGroup : detail::kFirstIdOfParts);
    const bool has_order = rows.has_order_ || equal == detail::EqualKeys::kContinue;
    // After the number of shards has changed, the rows come from the former shards.
    if (call_.reshard_input != nullptr) {
      rows.changes_->inherit(group, end, call_, read, equal);
    } else {
      rows.changes_->load(group, end, has_order, call_, read, equal);
    }
    call_.in = state;
  } else {
    detail::StateBytes* const state = std::exchange(call_.out, &call_.changes->values);
    rows.checks_keys_ = call_.state.placement && call_.state.placement->was_divided;
    rows.changes_->save(group, call_, write);
    call_.out = state;
  }
}

}  // namespace penstock
