// Entries in the order of their event times, and then of their arrival. Snapshots contain only the new ones.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tables/prefetch.hpp"
#include "penstock/detail/tables/slabs.hpp"
#include "penstock/detail/tables/sorted_runs.hpp"

namespace penstock::detail {

// For SortedRuns: equal times are in the order of their arrival.
struct TimedId {
  bool operator<(const TimedId& other) const { return time < other.time; }

  EventNanos time;
  SlabId id;
};

template <class Item>
struct Timed {
  EventNanos time;
  Item item;
};

template <class Item>
class ByEventTime {
 public:
  std::size_t size() const { return order_.size(); }
  bool has_before(EventNanos time) const { return !order_.empty() && first_time() < time; }
  EventNanos first_time() const { return order_.front().time; }

  void add(EventNanos time, Item&& item) {
    const SlabId id = items_.emplace(rows_, time, std::move(item));
    try {
      order_.insert({time, id});
    } catch (...) {
      items_.erase(id);
      throw;
    }
  }
  Timed<Item> take_first() {
    const SlabId id = order_.front().id;
    prefetch(items_[order_.near_front(16).id]);
    order_.pop_front();
    const Erases afterwards{items_, id};
    return items_[id].take();
  }

  template <class Write, class Read>
  void saves(SavedState& saved, const Write& write, const Read& read) {
    const auto write_entry = [&](Timed<Item>& entry) {
      saved.numbers(entry.time);
      write(std::as_const(entry.item));
    };
    rows_.saves(saved, size(), write_entry, [&] {
      const auto time = static_cast<EventNanos>(saved.number(0));
      Item item = read();
      if (!saved.is_foreign_row()) add(time, std::move(item));
    });
  }

 private:
  using Items = Slabs<typename SavedTable<Timed<Item>>::Row>;
  struct Erases {
    ~Erases() { items.erase(id); }
    Items& items;
    SlabId id;
  };

  SavedTable<Timed<Item>> rows_;
  Items items_;
  SortedRuns<TimedId> order_;
};

}  // namespace penstock::detail
