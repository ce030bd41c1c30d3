// A sorted container for small entries, such as the times of timers or of the elements in a join. It does the work of a
// std::multiset, but keeps the entries in short arrays, and so needs few allocations. It is fastest if entries come
// nearly in order and leave at the front, as event times do.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/owned.hpp"

namespace penstock::detail {

// Keeps its entries sorted by <, in arrays called runs. No run is empty, and an insertion moves only the entries of one
// run. Equal entries are in the order of their insertion. A single entry needs no allocation. Each change invalidates
// all pointers to entries.
//
// Searches take a predicate `is_before`, which is true for the entries up to some position and false from there on.
template <class Entry>
class SortedRuns {
  static_assert(std::is_trivially_copyable_v<Entry>);

 public:
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const Entry& front() const { return has_runs() ? first_run()->front() : only_; }
  // Returns an entry that is at most so many positions after the first one. It serves for prefetching.
  const Entry& near_front(std::size_t positions) const {
    if (!has_runs()) return only_;
    const Run* run = first_run();
    if (positions >= run->size() && run + 1 != end_of_runs()) positions -= run++->size();
    return run->items[std::min(run->first + positions, run->items.size() - 1)];
  }

  // Returns the first entry for which is_before() is false, or null. The caller may change it if the order stays.
  template <class IsBefore>
  Entry* find(IsBefore is_before) {
    if (!has_runs()) return size_ == 0 || is_before(only_) ? nullptr : &only_;
    Run* const run = run_with(is_before);
    return run == end_of_runs() ? nullptr : std::partition_point(run->begin(), run->end(), is_before);
  }

  // Calls visit(entry) for the entries from that of find() on, until visit() returns false.
  template <class IsBefore, class Visit>
  void each_from(IsBefore is_before, Visit visit) const {
    // Without runs there is at most one entry, which is visited unless it is before the position.
    if (!has_runs()) return static_cast<void>(size_ == 0 || is_before(only_) || visit(only_));
    Run* run = run_with(is_before);
    if (run == end_of_runs()) return;
    for (const Entry* entry = std::partition_point(run->begin(), run->end(), is_before); visit(*entry);) {
      if (++entry != run->end()) continue;
      if (++run == end_of_runs()) return;
      entry = run->begin();
    }
  }
  template <class Visit>
  void each(Visit visit) const {
    each_from([](const Entry& /*entry*/) { return false; }, [&](const Entry& entry) { return visit(entry), true; });
  }

  void insert(Entry entry) {
    if (size_ == 0) {
      only_ = entry;
    } else {
      insert_in_run(entry);
    }
    ++size_;
  }

  void pop_front() {
    if (--size_ == 0) return clear();
    Run* const run = first_run();
    run->pop_front();
    if (run->size() == 0) remove(run);
  }

  // Removes the first entry that is not less than this one, which must exist.
  void erase(Entry entry) {
    if (--size_ == 0) return clear();
    const auto is_before = [&](const Entry& other) { return other < entry; };
    Run* const run = run_with(is_before);
    run->erase(std::partition_point(run->begin(), run->end(), is_before));
    if (run->size() == 0) return remove(run);
    if (run->items.size() * 4 < run->items.capacity()) run->items.shrink_to_fit();
  }

  void clear() {
    size_ = 0;
    run_ = {};
    many_.reset();
  }

 private:
  // A vector whose first item can leave without moving the others.
  template <class Item>
  struct Queue {
    std::size_t size() const { return items.size() - first; }
    Item* begin() { return items.data() + first; }
    Item* end() { return items.data() + items.size(); }
    auto position_of(const Item* item) const { return items.begin() + (item - items.data()); }
    const Item& front() const { return items[first]; }
    void pop_front() { ++first; }
    void erase(const Item* item) {
      if (item == begin()) {
        pop_front();
      } else {
        items.erase(position_of(item));
      }
    }
    void compact() {
      items.erase(items.begin(), position_of(begin()));
      first = 0;
    }

    std::vector<Item> items;
    std::size_t first = 0;
  };
  using Run = Queue<Entry>;
  using Runs = Queue<Run>;

  bool has_runs() const { return many_ || !run_.items.empty(); }
  Run* first_run() const { return many_ ? many_->begin() : &run_; }
  Run* end_of_runs() const { return many_ ? many_->end() : &run_ + 1; }
  // Returns the size at which a run is split. It grows like the square root of the number of entries, so that an
  // insertion at a random position moves neither many entries nor many runs.
  std::size_t longest_run() const { return std::max<std::size_t>(64, many_ ? many_->size() / 128 : 0); }

  // Returns the run that has the first entry for which is_before() is false, or end_of_runs().
  template <class IsBefore>
  Run* run_with(IsBefore is_before) const {
    return std::partition_point(first_run(), end_of_runs(),
                                [&](const Run& run) { return is_before(run.items.back()); });
  }

  // Inserts into a container that is not empty. It splits a full run, appends the entry, and moves it back to its
  // position.
  void insert_in_run(Entry entry) {
    if (!has_runs()) {
      run_.items.reserve(8);
      run_.items.push_back(only_);
    }
    Run* run = run_for(entry);
    if (run->size() >= longest_run()) [[unlikely]] {
      // If entries come in order, a run gets no more of them after the split. So it stays nearly full.
      const bool is_last = run + 1 == end_of_runs() && !(entry < run->items.back());
      split(run, is_last ? run->size() - 1 : run->size() / 2);
      run = run_for(entry);
    }
    if (run->first > 0 && run->items.size() == run->items.capacity()) run->compact();
    run->items.push_back(entry);
    Entry* const front = run->begin();
    Entry* place = run->end() - 1;
    for (; place != front && entry < place[-1]; --place) *place = place[-1];
    *place = entry;
  }

  // Returns the last run that does not begin after the entry, or else the first one.
  Run* run_for(const Entry& entry) const {
    // Most entries belong near the end. So this many runs are tried from the back, before a binary search takes over.
    constexpr std::size_t kNear = 12;
    Run* const first = first_run();
    Run* run = end_of_runs() - 1;
    for (std::size_t steps = 0; run != first && entry < run->front(); --run) {
      if (++steps < kNear) continue;
      return std::partition_point(first + 1, run, [&](const Run& other) { return !(entry < other.front()); }) - 1;
    }
    return run;
  }

  // Moves all but the first `staying` entries of a run into a new run after it. The first split also moves run_ into
  // many_.
  [[gnu::noinline]] void split(Run* run, std::size_t staying) {
    if (!many_) {
      Owned<Runs> runs(new Runs());
      runs->items.reserve(4);
      run = &runs->items.emplace_back(std::exchange(run_, {}));
      many_ = std::move(runs);
    }
    Run later;
    later.items.reserve(longest_run());
    later.items.assign(run->begin() + staying, run->end());
    const std::size_t kept = run->items.size() - later.size();
    // The insertion invalidates `run`, so the old run is reached as the one before the new run, and is then shortened.
    std::prev(many_->items.insert(many_->position_of(run + 1), std::move(later)))->items.resize(kept);
  }

  // Removes a run that has become empty. There must be another run.
  [[gnu::noinline]] void remove(Run* run) {
    *run = {};
    many_->erase(run);
    // Reclaim the positions of the runs that have left at the front, once they outnumber the remaining runs.
    if (many_->first <= many_->size()) return;
    many_->compact();
    if (many_->items.size() * 8 < many_->items.capacity()) many_->items.shrink_to_fit();
  }

  // The entries are in exactly one of the next three members: a single entry, a single run, or several runs.
  Entry only_ = {};
  mutable Run run_;
  Owned<Runs> many_;
  std::size_t size_ = 0;
};

}  // namespace penstock::detail
