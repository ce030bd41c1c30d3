#include "penstock/detail/state/saved_rows.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock {
namespace detail {

// Ids are used again, so all lists are at most about as long as the most entries that the node has had.
struct SavedRows::Changes {
  struct Change {
    SavedRow* row;  // null if the entry was erased
    void* entry;
    const void* owner;
  };
  // Free ids between two loaded rows. There can be billions of them.
  struct Gap {
    std::uint32_t first;
    std::uint32_t last;
  };
  using Write = absl::FunctionRef<void(void*, const void*)>;

  void compact() {
    std::erase_if(changed, [](const Change& change) { return change.row == nullptr; });
    for (std::size_t i = 0; i < changed.size(); ++i) changed[i].row->change = static_cast<std::uint32_t>(i + 1);
    holes = 0;
  }

  std::uint32_t new_id() {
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

  // If write() throws, its entry and those after it stay changed.
  void save(std::uint64_t group, NodeChanges& to, Write write) {
    for (const std::uint32_t id : erased) to.rows.push_back({group | id, 0, 0, 0});
    free_ids.insert(free_ids.end(), erased.begin(), erased.end());
    erased.clear();
    to.rows.reserve(to.rows.size() + changed.size() - holes);
    for (Change& change : changed) {
      if (change.row == nullptr) continue;
      const std::size_t offset = to.values.bytes.size();
      write(change.entry, change.owner);
      if (change.row->id == 0) change.row->id = new_id();
      to.rows.push_back({group | change.row->id, ++last_turn, offset, to.values.bytes.size() - offset});
      std::exchange(change.row, nullptr)->change = 0;
      ++holes;
    }
    changed.clear();
    holes = 0;
    to.keys += ids_in_use;
  }

  // `rows` are sorted by id.
  void load(std::span<const LoadedRow> rows, StateWork& work, absl::FunctionRef<void()> read) {
    std::vector<std::pair<std::uint64_t, const LoadedRow*>> in_turn;
    in_turn.reserve(rows.size());
    for (const LoadedRow& row : rows) {
      const auto id = static_cast<std::uint32_t>(row.key);
      if (id <= last_id) throw Error("the saved state has an invalid key");
      if (id > last_id + 1) gaps.push_back({last_id + 1, id - 1});
      last_id = id;
      in_turn.emplace_back(row.turn, &row);
    }
    std::ranges::sort(in_turn);
    for (const auto& [turn, row] : in_turn) {
      Decoder in(row->value);
      work.in = &in;
      const std::size_t before = changed.size();
      read();
      work.check_input(true);
      last_turn = turn;
      const auto id = static_cast<std::uint32_t>(row->key);
      if (changed.size() == before) {  // an upgrade has made two keys equal
        erased.push_back(id);
        continue;
      }
      ++ids_in_use;
      changed.back().row->id = id;
      if (work.rewrites_rows) continue;
      changed.back().row->change = 0;
      changed.pop_back();
    }
  }

  std::vector<Change> changed;
  std::size_t holes = 0;
  std::vector<std::uint32_t> erased;
  std::vector<std::uint32_t> free_ids;
  std::vector<Gap> gaps;
  std::uint32_t last_id = 0;
  std::uint64_t ids_in_use = 0;
  std::uint64_t last_turn = 0;
  std::size_t unordered = 0;  // the changes before this position still need put_before()
};

SavedRows::SavedRows() = default;
SavedRows::~SavedRows() = default;

void SavedRows::note(SavedRow& row, void* entry, const void* owner) {
  changes_->changed.push_back({&row, entry, owner});
  row.change = static_cast<std::uint32_t>(changes_->changed.size());
}

void SavedRows::forget(SavedRow& row) {
  Changes& changes = *changes_;
  if (row.id != 0) {
    changes.erased.push_back(std::exchange(row.id, 0));
    --changes.ids_in_use;
  }
  if (row.change == 0) return;
  changes.changed[std::exchange(row.change, 0) - 1].row = nullptr;
  if (++changes.holes > changes.changed.size() / 2) changes.compact();
}

void SavedRows::reorder() {
  if (!changes_) return;
  changes_->changed.resize(changes_->changed.size() - std::exchange(changes_->holes, 0));
  changes_->unordered = changes_->changed.size();
}

void SavedRows::put_before(SavedRow& row, void* entry) {
  row.change = static_cast<std::uint32_t>(changes_->unordered);
  changes_->changed[--changes_->unordered] = {&row, entry, nullptr};
}

}  // namespace detail

void SavedState::rows(detail::SavedRows& rows, std::size_t size, absl::FunctionRef<void(void*, const void*)> write,
                      absl::FunctionRef<void()> read) {
  constexpr std::uint64_t kGroup = std::uint64_t{1} << detail::RowChange::kIdBits;
  const std::uint64_t group = kGroup * work_.next_rows++;
  if (work_.is_describing()) {
    work_.form.has_state = true;
    if (size > 0) work_.form.refusal = "has got elements already. Call persist() before the first emit()";
    return;
  }
  if (!rows.changes_) rows.changes_.reset(new detail::SavedRows::Changes);
  if (is_loading()) {
    const auto first = std::ranges::lower_bound(work_.rows, group, {}, &detail::LoadedRow::key);
    const auto last = std::ranges::lower_bound(work_.rows, group + kGroup, {}, &detail::LoadedRow::key);
    Decoder* const state = work_.in;
    rows.changes_->load({first, last}, work_, read);
    work_.in = state;
  } else {
    detail::StateBytes* const state = std::exchange(work_.out, &work_.changes->values);
    rows.changes_->save(group, *work_.changes, write);
    work_.out = state;
  }
}

}  // namespace penstock
