// Lets overlapping windows share their work. An element is added to its slice of time instead of each of its windows, and a
// window gets its slices when it is emitted.
//
// The first element of a key in a slice goes to the windows themselves. So they exist, and count for max_windows, as early as
// without slices.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "penstock/detail/state/paned_state.hpp"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

template <class K, class Content>
class GridSlices {
 public:
  // The elements of a key in a slice, without the first one.
  using Later = std::optional<Content>;
  // The number of a slice is the time at which it starts.
  struct Slice : KeyedPane<K, Later> {
    Grid::Numbers windows{};
  };

  // The result is valid until the last window of the slice is emitted, or until clear().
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

  // The windows have the tokens by now, so no callback runs.
  void drop_until(std::int64_t window) {
    while (all_.first() != nullptr && all_.first()->windows.last <= window) all_.extract(*all_.first());
  }
  void clear() { all_.clear(); }

  template <class SavedWindows>
  void saves(SavedState& saved, const Grid& grid, const SavedWindows& values) {
    const auto write = [&](const Later& later) {
      if (saved.flag(later.has_value())) values.write_state(*later);
    };
    const auto slice_at = [&](EventNanos time) -> Slice& { return slice_of(grid.slice_at(time)); };
    all_.saves(saved, values.keys, write, slice_at, [&](Slice& slice, const K& key) {
      Later& later = add(slice, key);
      if (saved.flag(false)) later.emplace(Content{values.states.read(), {}});
    });
  }

 private:
  PanedState<K, Later, Slice> all_;
};

}  // namespace penstock::detail
