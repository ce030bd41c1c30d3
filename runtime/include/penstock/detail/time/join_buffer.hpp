// interval_join() pairs the elements of two inputs that have equal keys and close event times. An element's *partner*
// may arrive later, so the join stores the elements of each input in a JoinBuffer. The buffer finds them by key and
// time, drops them in the order of their times, and saves them in snapshots.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/by_time.hpp"
#include "penstock/detail/state/grouped_state.hpp"
#include "penstock/detail/tables/prefetch.hpp"

namespace penstock::detail {

// The elements of one key and input, by time and then by arrival. Up to kMostLinked of them form a linked list, which
// needs no allocation. With more, `many` has them all, and the list is empty.
struct JoinChain {
  static constexpr std::uint32_t kMostLinked = 4;

  SlabId first = kNoSlabId;
  std::uint32_t size = 0;
  Owned<SortedRuns<TimedId>> many;
};

// Both inputs share this table, so an element needs one lookup.
template <class K>
using JoinKeys = KeyGroups<K, std::array<JoinChain, 2>>;

// Saves or loads the flag at the end of an element's row, which says that the element has had no partner. The flag is
// written only if it is true. Returns its value.
bool saves_lack_of_partner(SavedState& saved, bool is_alone);

// Inserts the entries of loaded elements. It sorts them first, which is much faster, because elements are loaded in the
// order in which they have found partners. Equal times keep their order.
void insert_by_time(std::vector<TimedId>& entries, SortedRuns<TimedId>& into);

// Stores the elements of one input until no element of the other input can match them. Each element is in the chain of
// its key, to find partners, and in `by_time_`, to be dropped. A key leaves the shared table with the last element of
// both inputs.
template <class K, class T>
class JoinBuffer {
 public:
  // The entry of a key in the shared table, with the chains of both inputs.
  using Owner = std::pair<const K, std::array<JoinChain, 2>>;

  // `side` is 0 for the left input, and 1 for the right one.
  JoinBuffer(JoinKeys<K>& keys, std::size_t side) : keys_(keys), side_(side) {}

  std::size_t size() const { return by_time_.size(); }

  // Stores an element. `is_alone` says that it has had no partner yet.
  void add(Owner& owner, T&& value, EventNanos time, const Token& token, bool is_alone) {
    const SlabId id = items_.emplace(time, &owner, kNoSlabId, is_alone, token, std::move(value));
    try {
      by_time_.insert({time, id});
      link(owner.second[side_], {time, id});
    } catch (...) {
      // Memory has run out. If the element is in by_time_, it only waits to be dropped.
      items_[id].leave();
      items_[id].change().owner = nullptr;
      throw;
    }
  }

  // Calls visit(value, stamp) for the elements of a key with times from `first` to `last`, and notes that they have had
  // a partner.
  template <class Visit>
  void each(const Owner& owner, EventNanos first, EventNanos last, Visit visit) {
    const JoinChain& chain = owner.second[side_];
    // Visits the row if its time is in the range. Returns false once the range has ended.
    const auto goes_on = [&](Row& row) {
      const Item& item = *row;
      if (item.time > last) return false;
      if (item.time < first) return true;
      visit(item.value, Stamp(item.token, item.time));
      if (item.is_alone) row.change().is_alone = false;
      return true;
    };
    for (SlabId id = chain.first; id != kNoSlabId && goes_on(items_[id]);) id = items_[id]->next;
    if (!chain.many) return;
    chain.many->each_from([first](const TimedId& entry) { return entry.time < first; },
                          [&](const TimedId& entry) { return goes_on(items_[entry.id]); });
  }

  // Loads the first element of a key into the cache.
  void prefetch_first(const Owner& owner) const {
    if (const SlabId id = owner.second[side_].first; id != kNoSlabId) prefetch(items_[id]);
  }

  // Drops the elements before this time, and returns how many of them have had no partner.
  std::size_t drop_before(EventNanos time) {
    std::size_t alone = 0;
    while (!by_time_.empty() && by_time_.front().time < time) {
      alone += items_[by_time_.front().id]->is_alone ? 1 : 0;
      drop_oldest();
    }
    return alone;
  }

  // Does the same for all elements. It is faster, because it leaves their chains as they are. So the caller must clear
  // the shared table afterwards.
  std::size_t drop_all() {
    std::size_t alone = 0;
    while (!by_time_.empty()) {
      const SlabId id = by_time_.front().id;
      prefetch(items_[by_time_.near_front(16).id]);
      by_time_.pop_front();
      alone += items_[id]->is_alone ? 1 : 0;
      items_[id].leave();
      items_.erase(id);
    }
    return alone;
  }

  void saves(SavedState& saved, const SavedValues<K>& keys) {
    const auto values = saved.type<T>();
    const auto write = [&](Item& item) {
      values.write(item.value);
      saved.numbers(item.time);
      saves_lack_of_partner(saved, item.is_alone);
    };
    std::vector<TimedId> loaded;
    items_.saves(saved, keys, keys_, write, [&](Owner& owner) {
      T value = values.read();
      const auto time = static_cast<EventNanos>(saved.number(0));
      const bool is_alone = saves_lack_of_partner(saved, false);
      loaded.push_back({time, items_.emplace(time, &owner, kNoSlabId, is_alone, Token(), std::move(value))});
      link(owner.second[side_], loaded.back());
    });
    insert_by_time(loaded, by_time_);
  }

 private:
  struct Item {
    EventNanos time;
    Owner* owner;
    mutable SlabId next;  // It links the chain, and is not saved.
    bool is_alone;        // The element has had no partner.
    Token token;
    T value;
  };
  using Row = typename GroupedState<Item>::Row;

  // Inserts an element into the chain of its key, by time. A list that is full is first turned into a SortedRuns.
  void link(JoinChain& chain, TimedId entry) {
    if (!chain.many && chain.size == JoinChain::kMostLinked) [[unlikely]] {
      Owned<SortedRuns<TimedId>> many(new SortedRuns<TimedId>());
      for (SlabId id = chain.first; id != kNoSlabId; id = items_[id]->next) many->insert({items_[id]->time, id});
      chain.many = std::move(many);
      chain.first = kNoSlabId;
    }
    if (chain.many) {
      chain.many->insert(entry);
    } else {
      SlabId* place = &chain.first;
      while (*place != kNoSlabId && items_[*place]->time <= entry.time) place = &items_[*place]->next;
      items_[entry.id]->next = std::exchange(*place, entry.id);
    }
    ++chain.size;
  }

  // The oldest element of all is also the oldest one of its key.
  void drop_oldest() {
    const SlabId id = by_time_.front().id;
    prefetch_next();
    by_time_.pop_front();
    Row& row = items_[id];
    if (Owner* const owner = row->owner) {
      JoinChain& chain = owner->second[side_];
      // Remove the first element of the chain. Then erase the key if neither input has an element with it.
      if (chain.many) {
        chain.many->pop_front();
      } else {
        chain.first = row->next;
      }
      if (--chain.size == 0 && owner->second[1 - side_].size == 0) keys_.erase(keys_.find(owner->first));
    }
    row.leave();
    items_.erase(id);  // This comes last, because the callback of its token may emit.
  }

  // Prefetches the next elements to drop, which have left the caches by now. It works in three steps at falling
  // distances: the row, then its strings and its key, and then the key's slot in the table. Each step reads the memory
  // that the step before has loaded.
  void prefetch_next() const {
    prefetch(items_[by_time_.near_front(16).id]);
    const Item& later = *items_[by_time_.near_front(8).id];
    prefetch_strings(later.value);
    if (later.owner != nullptr) prefetch(*later.owner);
    if constexpr (FlatKey<K>) {
      const Owner* const owner = items_[by_time_.near_front(4).id]->owner;
      if (owner != nullptr && owner->second[side_].size == 1) keys_.prefetch(owner->first);
    }
  }

  JoinKeys<K>& keys_;
  const std::size_t side_;
  GroupedState<Item> items_;
  SortedRuns<TimedId> by_time_;
};

}  // namespace penstock::detail
