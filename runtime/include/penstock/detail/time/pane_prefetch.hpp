// In an unsorted file, consecutive elements belong to different windows, so each is searched in another pane. All these
// panes together may be far larger than the processor's cache, even if each of them has few keys. This file prefetches
// the rows for a hint (upcoming.hpp) of such elements.
#pragma once

#include <cstddef>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

// Returns whether the times of a hint are known, and seem to be in more than two windows of a regular grid.
inline bool is_scattered(const Upcoming& next, std::size_t stride, const Grid& grid) {
  if (next.time_of == nullptr || !grid.is_regular()) return false;
  const auto time_at = [&](std::size_t index) {
    return next.time_of(next.clock, static_cast<const char*>(next.elements) + index * stride);
  };
  const EventNanos middle = time_at(next.count / 2);
  if (middle == kUntimed) return false;
  const Grid::Slice slice = grid.slice_at(middle);
  return !slice.contains(time_at(0)) && !slice.contains(time_at(next.count - 1));
}

// Loads the row of each element from the pane of its time. It requires is_scattered().
template <class T, class Panes, class Key>
void prefetch_from_panes(const Panes& panes, const Grid& grid, const Key& key, const Upcoming& next) {
  const typename Panes::Rows* tables[Upcoming::kMost];
  for (std::size_t i = 0; i < next.count; ++i) {
    const EventNanos time = next.time_of(next.clock, std::addressof(next.at<T>(i)));
    const auto* const pane = time != kUntimed ? panes.from(grid.slice_at(time).windows.first) : nullptr;
    tables[i] = pane != nullptr && !pane->rows.empty() ? &pane->rows : nullptr;
    if (tables[i] != nullptr) tables[i]->prefetch(detail::invoke(key, next.at<T>(i)));
  }
  for (std::size_t i = 0; i < next.count; ++i) {
    if (tables[i] != nullptr) tables[i]->prefetch_entry(detail::invoke(key, next.at<T>(i)));
  }
}

}  // namespace penstock::detail
