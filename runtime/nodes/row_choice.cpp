// Chooses the row that counts for a key of look_up() if the key has several, and keeps the others in case a source
// deletes the chosen one.
#include "penstock/detail/nodes/row_choice.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/nodes/table_sweep.hpp"

namespace penstock::detail {

// The copies of all rows that one key has.
struct RowChoice::Candidates {
  struct One {
    std::unique_ptr<void, void (*)(void*)> row;
    RowOrigin origin;
    bool is_tombstone;
  };

  void add(const void* row, RowOrigin origin, bool is_tombstone, const ElementCalls& calls) {
    One copy{{calls.keep(const_cast<void*>(row), false), calls.free}, origin, is_tombstone};
    // An earlier copy of the same row is replaced. A source numbers its rows in ascending order, so a new highest
    // origin needs no search. That keeps a key with many rows fast.
    if (!all.empty() && (origin <= newest || !have_one_source(origin, newest)))
      std::erase_if(all, [origin](const One& each) { return each.origin == origin; });
    newest = std::max(newest, origin);
    all.push_back(std::move(copy));
  }

  // The last candidate is the chosen one, and only the first one can be plain.
  std::vector<One> all;
  RowOrigin newest = kPlainRow;  // This is the highest origin that was added.
  // This is set if one source has several of the candidates, so that their order in its result has decided. A *result*
  // is one complete reading of the source's table.
  bool is_ordered = false;
};

RowChoice::RowChoice(RowOrigin origin, bool is_tombstone) : origin_(origin), is_tombstone_(is_tombstone) {}
RowChoice::RowChoice(RowChoice&& other) noexcept = default;
RowChoice::~RowChoice() = default;

const void* RowChoice::add(const void* present, const void* row, RowOrigin origin, bool is_tombstone,
                           const ElementCalls& calls) {
  if (!candidates_) {
    // The new row simply replaces the same row, or one from a snapshot that its source may be sending again. Otherwise
    // the key now has two candidates.
    if (origin == origin_ || origin_ == kEarlierRefreshedRow || origin_ == kEarlierUnknownRow) {
      origin_ = origin;
      is_tombstone_ = is_tombstone;
      return row;
    }
    Owned<Candidates> first(new Candidates);
    first->add(present, origin_, is_tombstone_, calls);
    candidates_ = std::move(first);
  }
  candidates_->add(row, origin, is_tombstone, calls);
  auto& all = candidates_->all;
  // The chosen row stays for now. Only the sweep at the end of the result shows whether the new row comes after it.
  if (candidates_->is_ordered && origin != origin_ && have_one_source(origin, origin_))
    std::swap(all.back(), all[all.size() - 2]);
  origin_ = all.back().origin;
  is_tombstone_ = all.back().is_tombstone;
  return chosen();
}

// Among several sources, the one whose row has arrived last wins. Among the rows of that source, the one that comes
// last in its result wins.
RowChoice::Verdict RowChoice::apply(const TableSweep& sweep) {
  if (sweep.doubts(origin_)) return Verdict::kDoubtful;
  if (!candidates_) return sweep.position_of(origin_) ? Verdict::kSame : Verdict::kGone;
  auto& all = candidates_->all;
  const auto gone = std::erase_if(all, [&](const Candidates::One& each) { return !sweep.position_of(each.origin); });
  if (all.empty()) return Verdict::kGone;
  auto best = all.end() - 1;
  candidates_->is_ordered = false;
  for (auto other = all.begin(); other != all.end() - 1; ++other) {
    if (!have_one_source(other->origin, best->origin)) continue;
    candidates_->is_ordered = true;
    if (sweep.position_of(other->origin) > sweep.position_of(best->origin)) best = other;
  }
  std::rotate(best, best + 1, all.end());
  const RowOrigin before = std::exchange(origin_, all.back().origin);
  is_tombstone_ = all.back().is_tombstone;
  return gone > 0 || before != origin_ ? Verdict::kChanged : Verdict::kSame;
}

const void* RowChoice::chosen() const { return candidates_->all.back().row.get(); }

void RowChoice::shrink() {
  if (candidates_->all.size() == 1) candidates_.reset();
}

// Writes up to three flags: whether the row is refreshed, and if so, whether it is a tombstone and whether a plain
// candidate follows. A row of unknown origin gets no flag.
const void* RowChoice::save(SavedState& saved) const {
  if (origin_ == kEarlierUnknownRow || !saved.flag(!is_plain_row(origin_))) return nullptr;
  saved.flag(is_tombstone_);
  const bool has_fallback = candidates_ && is_plain_row(candidates_->all.front().origin);
  saved.flag(has_fallback);
  return has_fallback ? candidates_->all.front().row.get() : nullptr;
}

bool RowChoice::load(SavedState& saved) {
  if (!saved.has_more()) return false;
  // While loading, flag() ignores its argument and returns the saved value.
  origin_ = saved.flag(false) ? kEarlierRefreshedRow : kEarlierPlainRow;
  if (origin_ == kEarlierPlainRow) return false;
  is_tombstone_ = saved.flag(false);
  return saved.flag(false);
}

void RowChoice::add_fallback(const void* present, const void* fallback, const ElementCalls& calls) {
  candidates_.reset(new Candidates);
  candidates_->add(fallback, kEarlierPlainRow, false, calls);
  candidates_->add(present, origin_, is_tombstone_, calls);
}

}  // namespace penstock::detail
