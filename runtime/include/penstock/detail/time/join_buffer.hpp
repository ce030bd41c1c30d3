// The elements of one input of interval_join(), by key and time.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tables/prefetch.hpp"
#include "penstock/detail/time/by_time.hpp"

namespace penstock::detail {

template <class K, class T>
class JoinBuffer {
 public:
  std::size_t size() const { return by_time_.size(); }

  void add(K key, T&& value, EventNanos time, const Token& token) {
    Owner& owner = *by_key_.try_emplace(std::move(key)).first;
    const SlabId id = items_.emplace(rows_, time, &owner, token, std::move(value));
    try {
      by_time_.insert({time, id});
      owner.second.insert({time, id});
    } catch (...) {  // no memory; if it is in by_time_, it only waits to be dropped
      items_[id].leave();
      items_[id].change().owner = nullptr;
      throw;
    }
  }

  // Calls visit(value, stamp) for the times from `first` to `last`.
  template <class Visit>
  void each(const K& key, EventNanos first, EventNanos last, Visit visit) const {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return;
    found->second.each_from([first](const TimedId& entry) { return entry.time < first; },
                            [&](const TimedId& entry) {
                              if (entry.time > last) return false;
                              const Item& item = *items_[entry.id];
                              visit(item.value, Stamp(item.token, entry.time));
                              return true;
                            });
  }

  // The oldest element of all is also the oldest one of its key.
  void drop_before(EventNanos time) {
    while (!by_time_.empty() && by_time_.front().time < time) {
      const SlabId id = by_time_.front().id;
      prefetch_next();
      by_time_.pop_front();
      if (Owner* const owner = items_[id]->owner) {
        owner->second.pop_front();
        if (owner->second.empty()) by_key_.erase(by_key_.find(owner->first));
      }
      items_[id].leave();
      items_.erase(id);  // last, because the callback of its token may emit
    }
  }

  void saves(SavedState& saved, const SavedValues<K>& keys) {
    const auto values = saved.type<T>();
    const auto write = [&](Item& item) {
      keys.write(item.owner->first);
      values.write(item.value);
      saved.numbers(item.time);
    };
    rows_.saves(saved, size(), write, [&] {
      K key = keys.read();
      T value = values.read();
      add(std::move(key), std::move(value), static_cast<EventNanos>(saved.number(0)), {});
    });
  }

 private:
  using Owner = std::pair<const K, SortedRuns<TimedId>>;
  struct Item {
    EventNanos time;
    Owner* owner;
    Token token;
    T value;
  };
  using Row = typename SavedTable<Item>::Row;

  // Old elements have left the caches. Each step needs the memory of the one before.
  void prefetch_next() const {
    prefetch(items_[by_time_.near_front(16).id]);
    const Item& later = *items_[by_time_.near_front(8).id];
    prefetch_strings(later.value);
    if (later.owner != nullptr) prefetch(*later.owner);
    if constexpr (FlatKey<K>) {
      const Owner* const owner = items_[by_time_.near_front(4).id]->owner;
      if (owner != nullptr && owner->second.size() == 1) by_key_.prefetch(owner->first);
    }
  }

  SavedTable<Item> rows_;
  Slabs<Row> items_;
  KeyMap<K, SortedRuns<TimedId>> by_key_;
  SortedRuns<TimedId> by_time_;
};

}  // namespace penstock::detail
