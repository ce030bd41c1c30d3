// Entries in the order of their event times, and then of their arrival. Snapshots contain only the new ones.
#pragma once

#include <cstddef>
#include <map>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// Item has a member `SavedRow row`.
template <class Item>
class ByEventTime {
  using Map = std::multimap<EventNanos, Item>;

 public:
  using Taken = typename Map::node_type;

  std::size_t size() const { return items_.size(); }
  bool has_before(EventNanos time) const { return !items_.empty() && items_.begin()->first < time; }
  EventNanos first_time() const { return items_.begin()->first; }

  void add(EventNanos time, Item item) {
    auto& entry = *items_.emplace_hint(items_.end(), time, std::move(item));
    rows_.touch(entry.second.row, &entry);
  }
  Taken take_first() {
    rows_.erase(items_.begin()->second.row);
    return items_.extract(items_.begin());
  }

  void saves(SavedState& saved, absl::FunctionRef<void(const Item&)> write, absl::FunctionRef<Item()> read) {
    const auto write_entry = [&](void* entry, const void*) {
      const auto& [time, item] = *static_cast<typename Map::value_type*>(entry);
      saved.number(static_cast<std::uint64_t>(time));
      write(item);
    };
    saved.rows(rows_, size(), write_entry, [&] {
      const auto time = static_cast<EventNanos>(saved.number(0));
      add(time, read());
    });
  }

 private:
  Map items_;
  SavedRows rows_;
};

}  // namespace penstock::detail
