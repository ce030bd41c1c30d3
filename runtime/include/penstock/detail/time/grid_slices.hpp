// Lets overlapping windows share their work. An element is added to its slice of time instead of each of its windows, and a
// window gets its slices when it is emitted.
//
// The first element of a key in a slice goes to the windows themselves. So they exist, and count for max_windows, as early as
// without slices.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tables/numbered_list.hpp"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

template <class K, class Content>
class GridSlices {
 public:
  struct Later {
    EventNanos time;                      // of its slice
    std::optional<Content> content = {};  // the elements after the first one
    const K* key = nullptr;
  };
  using Keys = KeyMap<K, typename SavedTable<Later>::Row>;

  // The result is valid until the last window of the slice is emitted, or clear().
  Keys& keys_in(const Grid::Slice& slice) {
    Slice& own = all_[slice.from];
    own.windows = slice.windows;
    return own.keys;
  }

  Later& add(Keys& keys, const K& key, EventNanos time) {
    auto& [own_key, row] = *keys.try_emplace(key, rows_, time).first;
    row.change().key = &own_key;
    return row.change();
  }

  // Calls visit(key, content) for the slices of a window, in the order of their times.
  template <class Visit>
  void each(EventNanos start, EventNanos end, Visit visit) const {
    for (const Slice* slice = all_.from(start); slice != nullptr && slice->number < end; slice = all_.after(slice)) {
      for (const auto& [key, row] : slice->keys) {
        if (row->content) visit(key, *row->content);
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
    const auto write = [&](Later& later) {
      saved.numbers(later.time);
      values.keys.write(*later.key);
      if (saved.flag(later.content.has_value())) values.write_state(*later.content);
    };
    rows_.saves(
        saved, all_.size(), write, [&]() __attribute__((cold)) {
          const Grid::Slice slice = grid.slice_at(static_cast<EventNanos>(saved.number(0)));
          const K key = values.keys.read();
          if (saved.is_foreign_row()) return;
          Keys& keys = keys_in(slice);
          if (detail::find_out_of_line(keys, key) != keys.end()) return;
          Later& later = add(keys, key, slice.from);
          if (saved.flag(false)) later.content.emplace(Content{values.states.read(), {}});
        });
  }

 private:
  struct Slice : NumberedValue {  // by its start
    Grid::Numbers windows{};
    Keys keys;
  };

  SavedTable<Later> rows_;
  NumberedList<Slice> all_;
};

}  // namespace penstock::detail
