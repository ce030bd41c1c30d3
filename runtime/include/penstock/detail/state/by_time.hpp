// Nodes such as as_of() and keyed_process() store elements until the watermark passes their time, and then process them
// in the order of event time. ByEventTime is the queue for that. Equal times keep the order of their arrival. Each
// snapshot writes only the entries that have been added or removed since the last one.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tables/prefetch.hpp"
#include "penstock/detail/tables/slabs.hpp"
#include "penstock/detail/tables/sorted_runs.hpp"

namespace penstock::detail {

// An entry of a sorted index: the time of a value, and the id under which a Slabs container stores it. Only the time is
// compared, so equal times keep the order of their arrival.
struct TimedId {
  bool operator<(const TimedId& other) const { return time < other.time; }

  EventNanos time;
  SlabId id;
};

// A value with its event time.
template <class Item>
struct Timed {
  EventNanos time;
  Item item;
};

// A priority queue for the elements that wait in a node. An entry never changes, so a snapshot saves it once, as a row
// that begins with its time. Rows are loaded in the order of their arrival, so equal times keep their order across
// runs. If the rows have keys and the number of shards has changed, each shard loads only the rows of its own keys.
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
    // Load an entry that will be taken soon into the cache.
    prefetch(items_[order_.near_front(16).id]);
    order_.pop_front();
    const Erases afterwards{items_, id};
    return items_[id].take();
  }

  // Saves each new entry with write(item), or loads all entries with read(), which returns the item.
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
  // Erases an entry after its value has been moved out, even if that move throws.
  struct Erases {
    ~Erases() { items.erase(id); }
    Items& items;
    SlabId id;
  };

  SavedTable<Timed<Item>> rows_;  // tracks the changes for snapshots
  Items items_;                   // owns the entries
  SortedRuns<TimedId> order_;
};

}  // namespace penstock::detail
