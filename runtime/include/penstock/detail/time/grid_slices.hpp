// With hopping windows of one hour and a step of one minute, each element belongs to 60 windows. Adding it to all of
// them would be slow. So GridNode adds it only to its *slice*, the span of time whose elements all belong to the same
// windows, which is one minute here. When a window is emitted, the node merges its slices into it.
//
// The first element of a key in a slice goes to the windows themselves. So these windows exist, and count for
// max_windows, as early as they would without slices.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "penstock/detail/state/paned_state.hpp"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

// Stores the partial aggregate (Content) of each key in each slice. A slice stays until its last window is emitted, or
// until the node has merged all slices into their windows for early results or an eviction. If a key is in a slice, the
// node has that key in all open windows of the slice, except those whose aggregate has failed.
template <class K, class Content>
class GridSlices {
 public:
  // The aggregate of the elements of a key in a slice, apart from the first one. It is empty until a second one comes.
  using Later = std::optional<Content>;
  // The keys of one slice. Its number is the time at which it starts.
  struct Slice : KeyedPane<K, Later> {
    Grid::Numbers windows{};
  };

  // Finds or adds a slice. It is valid until its last window is emitted, or until clear().
  Slice& slice_of(const Grid::Slice& bounds) {
    Slice& slice = all_[bounds.from];
    slice.windows = bounds.windows;
    return slice;
  }

  Later& add(Slice& slice, const K& key) { return all_.emplace(slice, key).second.change(); }

  // Calls visit(key, content) for the slices of a window, in the order of their times.
  template <class Visit>
  void each(EventNanos start, EventNanos end, Visit visit) const {
    for (const Slice* slice = all_.from(start); slice != nullptr && slice->number < end; slice = all_.after(slice)) {
      for (const auto& [key, row] : slice->rows) {
        if (row->has_value()) visit(key, **row);
      }
    }
  }

  // Drops the slices that no window after this one needs. Their tokens were merged into the windows before, so dropping
  // them runs no callback of a token.
  void drop_until(std::int64_t window) {
    while (all_.first() != nullptr && all_.first()->windows.last <= window) all_.extract(*all_.first());
  }
  void clear() { all_.clear(); }

  template <class SavedWindows>
  void saves(SavedState& saved, const Grid& grid, const SavedWindows& values) {
    const auto write = [&](const Later& later) {
      if (saved.flag(later.has_value())) values.write_entry(*later, [] {});
    };
    const auto slice_at = [&](EventNanos time) -> Slice& { return slice_of(grid.slice_at(time)); };
    const auto read = [&](Slice& slice, const K& key) {
      Later later = saved.flag(false) ? Later(values.read_content()) : Later();
      const auto known = detail::find_out_of_line(slice.rows, key);
      const bool is_new = known == slice.rows.end();
      if (later && values.continues(!is_new && known->second->has_value() ? &known->second : nullptr))
        return SavedWindows::join(*known->second.change(), *later);
      if (is_new) all_.emplace(slice, key, std::move(later));
    };
    all_.saves(saved, values.keys, write, slice_at, read, SavedWindows::kEqualKeys);
  }

 private:
  PanedState<K, Later, Slice> all_;
};

}  // namespace penstock::detail
