// Chooses the panes that leave the memory, groups them into segments, and adapts the budget of windows to the input.
#include "penstock/detail/time/pane_eviction.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "penstock/log.hpp"
#include "runtime/state/evicted_rows.hpp"
#include "runtime/state/snapshot_access.hpp"
#include "runtime/state/state_spec.hpp"
#include "runtime/time/clock_facts.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kFirstBudget = std::size_t{1} << 17;
// A segment ends with the pane that gives it this many windows. One late element brings a whole segment back.
constexpr std::size_t kWindowsInSegment = 4096;
// Evicted windows need memory until a snapshot has them. If snapshots are stuck or fail, eviction stops when
// max_windows of them wait, or this many if that is more.
constexpr std::size_t kMostUncommittedWindows = std::size_t{1} << 22;
// The user gets a warning when so many windows have come back although the budget can grow no further.
constexpr std::size_t kReloadsUntilWarning = std::size_t{1} << 21;

struct ChosenPane {
  PaneBase* pane;
  std::size_t windows;
};

PaneBase* next_pane(const PaneBase& pane) { return static_cast<PaneBase*>(pane.next); }

// Returns panes that were not used recently and together have at least so many windows, in the order of their numbers.
std::vector<ChosenPane> choose_panes(const EvictablePanes& panes, Grid::Numbers needed, std::size_t windows) {
  std::vector<PaneBase*> candidates;
  for (PaneBase* pane = panes.pane_from(INT64_MIN); pane != nullptr; pane = next_pane(*pane)) {
    if (pane->number < needed.first || pane->number > needed.last) candidates.push_back(pane);
  }
  std::ranges::stable_sort(candidates, {}, &PaneBase::last_use);
  // Within the older half, the neighbours of the oldest pane come first. Otherwise the panes of an unsorted file would
  // leave one by one, each in a segment of its own.
  if (!candidates.empty()) {
    const auto distance = [oldest = candidates.front()->number](const PaneBase* pane) {
      const auto [low, high] = std::minmax(oldest, pane->number);
      return static_cast<std::uint64_t>(high) - static_cast<std::uint64_t>(low);
    };
    std::ranges::stable_sort(candidates.begin(), candidates.begin() + std::ssize(candidates) / 2, {}, distance);
  }
  std::vector<ChosenPane> chosen;
  std::size_t sum = 0;
  for (auto next = candidates.begin(); next != candidates.end() && sum < windows; ++next) {
    if (const auto size = panes.evictable_windows(**next)) sum += chosen.emplace_back(ChosenPane{*next, *size}).windows;
  }
  std::ranges::sort(chosen, {}, [](const ChosenPane& each) { return each.pane->number; });
  return chosen;
}

void erase_panes(EvictablePanes& panes, std::int64_t first, std::int64_t last) {
  for (PaneBase* pane = nullptr; (pane = panes.pane_from(first)) != nullptr && pane->number <= last;)
    panes.erase_pane(*pane);
}

}  // namespace

struct PaneEviction::Details {
  // One eviction frees this many windows more than it must, so that evictions are rare.
  std::size_t step() const { return budget / 8; }

  EvictedRows rows;
  std::size_t budget = 0;
  // Elements have brought so many recently evicted windows back since is_due() has last found the budget used up.
  std::size_t reloads = 0;
  std::size_t reloads_at_limit = 0;
};

PaneEviction::PaneEviction(NodeBase& node, EvictablePanes& panes, const Grid& grid)
    : node_(node), panes_(panes), grid_(grid) {}

PaneEviction::~PaneEviction() = default;

void PaneEviction::saves(SavedState& saved, bool may_evict) {
  if (is_describing(saved)) return;
  if (is_stuck_) snapshot_of(saved).abort("'" + node_.name() + "' cannot read its older windows from the saved state");
  // Each round of early results visits all open panes, so these must stay in memory.
  may_evict = may_evict && !grid_.options.early_every;
  if (!details_) {
    details_.reset(new Details);
    details_->budget = std::min<std::size_t>(kFirstBudget, grid_.options.max_windows);
    const auto has_any_order = [](const auto& clock) { return clock->options.any_order; };
    if (may_evict && std::ranges::any_of(clocks_before(node_), has_any_order)) threshold_ = details_->budget;
  }
  details_->rows.saves(saved, may_evict, [this](SavedState& from) { return panes_.read_window(from); });
  if (!saved.is_loading()) return;
  for (const auto& [first, segment] : details_->rows.segments()) {
    const PaneBase* const next = panes_.pane_from(first);
    saved.require(next == nullptr || next->number > segment.last);
  }
  update_range();
}

void PaneEviction::update_range() {
  const EvictedRows::Segments& segments = details_->rows.segments();
  windows_ = details_->rows.rows();
  if (!segments.empty()) evicted_ = {segments.begin()->first, segments.rbegin()->second.last};
}

void PaneEviction::take(std::int64_t first) {
  const std::int64_t last = details_->rows.segments().at(first).last;
  try {
    details_->rows.take(first, [this](SavedState& from) { return panes_.read_window(from); });
  } catch (...) {
    erase_panes(panes_, first, last);
    throw;
  }
  update_range();
  // The next elements probably need the neighbouring panes.
  for (PaneBase* pane = panes_.pane_from(first); pane != nullptr && pane->number <= last; pane = next_pane(*pane))
    note_use(*pane);
}

void PaneEviction::load(Grid::Numbers panes) {
  while (may_have(panes)) {
    const auto found = details_->rows.find(panes.first, panes.last);
    if (found == details_->rows.segments().end()) return;
    details_->reloads += found->second.is_recent ? found->second.rows : 0;
    take(found->first);
  }
}

bool PaneEviction::load_first(Delivery& delivery) {
  try {
    take(first_pane());
    is_stuck_ = false;
  } catch (...) {
    is_stuck_ = true;
    node_.life()->set(NodeLife::kWithholdsResults);
    note_rowless_error(node_);
    node_.give_up(std::current_exception(), {}, delivery);
    return false;
  }
  return true;
}

// Lets the node open further windows before the next attempt, because few or none could be evicted.
void PaneEviction::postpone(std::size_t open) {
  threshold_ = std::min<std::size_t>(std::max(details_->budget, open + open / 8), grid_.options.max_windows);
}

bool PaneEviction::is_due(Grid::Numbers needed, std::size_t open) {
  const std::size_t max_windows = grid_.options.max_windows;
  const std::size_t most = open + static_cast<std::size_t>(needed.last - needed.first);
  if (has_room(most) || !details_->rows.is_connected()) return false;
  Details& details = *details_;
  // If returning windows have used up most of the room, the input needs more of them at a time.
  if (const std::size_t reloads = std::exchange(details.reloads, 0); 2 * reloads > details.step()) {
    if (details.budget < max_windows) {
      details.budget += std::min(details.budget, max_windows - details.budget);
      threshold_ = std::max(threshold_, details.budget);
      if (has_room(most)) return false;
    } else if (const std::size_t before = std::exchange(details.reloads_at_limit, details.reloads_at_limit + reloads);
               before < kReloadsUntilWarning && details.reloads_at_limit >= kReloadsUntilWarning) {
      log(LogLevel::kWarning, "stream",
          "'" + node_.name() + "' is slow, because its input needs more than " + std::to_string(max_windows) +
              " windows at a time, which it reads from the saved state again and again. Raise max_windows, or read "
              "the files in the order of their times");
    }
  }
  if (details.rows.rows_in_memory() <= std::max(max_windows, kMostUncommittedWindows)) return true;
  postpone(open);
  return false;
}

void PaneEviction::evict(Grid::Numbers needed, std::size_t open, FailedWindows& failures) {
  Details& details = *details_;
  details.rows.change_other_keys([&] { panes_.take_all_slices(failures); });
  const std::size_t wanted = open + static_cast<std::size_t>(needed.last - needed.first) + 1 + details.step();
  const std::vector<ChosenPane> chosen = choose_panes(panes_, needed, wanted - std::min(wanted, details.budget));
  const std::size_t segment_size = std::min(kWindowsInSegment, details.step() / 2);
  // A segment has chosen panes that follow each other, with no other pane between them, whether in memory or evicted.
  const auto follows = [&](const PaneBase& pane, const PaneBase& next) {
    return pane.next == &next && details.rows.find(pane.number, next.number) == details.rows.segments().end();
  };
  for (std::size_t begin = 0, end = 0; begin < chosen.size(); begin = end) {
    std::size_t windows = chosen[end++].windows;
    for (; end < chosen.size() && windows < segment_size && follows(*chosen[end - 1].pane, *chosen[end].pane); ++end)
      windows += chosen[end].windows;
    const std::int64_t first = chosen[begin].pane->number;
    const std::int64_t last = chosen[end - 1].pane->number;
    details.rows.add(first, last, [&](SavedState& saved) {
      panes_.write_panes({first, last}, saved);
      return windows;
    });
    erase_panes(panes_, first, last);
    update_range();
    open -= windows;
  }
  postpone(open);
}

const char* PaneEviction::advice() const {
  if (node_.snapshotter() == nullptr) {
    return ". With persist(), old windows can leave the memory, except with early_every, or if they overlap "
           "and have a rounded aggregate such as variance()";
  }
  return ". The windows of all keys for one time must fit. With early_every, no window can leave the memory. "
         "For further cases, see \"Evicted windows\" in the manual's limits";
}

}  // namespace penstock::detail
