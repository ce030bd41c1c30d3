// The index with which interval_join() finds and drops the stored elements of one input. A hash table would have to
// find and erase a key for each dropped element. The ring only moves its front.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/tables/flat_table.hpp"
#include "penstock/detail/tables/slabs.hpp"
#include "penstock/detail/tables/sorted_runs.hpp"

namespace penstock::detail {

// Finds elements by the hash of their key and by their time, and gives them back by time. Equal times keep the order of
// their arrival. The owner stores the elements, and compares their keys.
//
// Each element gets the next number, which selects its slot in a ring. A *bucket* has the number of the last element
// whose hash selects it. Each slot has the number of the previous element of the same bucket. The numbers below
// `first_` are gone, so they end such a *chain*, and nothing needs to be unlinked.
//
// Two kinds of elements need more:
// - A *straggler* is older than an earlier element, so it must leave before the front of the ring reaches it. It is
//   also in `stragglers_`, and its slot stays behind when it leaves.
// - A search must not visit all elements of a frequent key. So a long chain is dissolved into *crowds*, which are sorted
//   by time. If a hash has a crowd, none of its elements is in a chain.
class JoinRing {
 public:
  struct Entry {
    bool operator<(const Entry& other) const { return time < other.time; }

    EventNanos time;
    std::uint32_t hash;
    SlabId id;
  };

  JoinRing() = default;
  ~JoinRing() { free_tables(slots_, capacity_); }
  JoinRing(const JoinRing&) = delete;
  JoinRing& operator=(const JoinRing&) = delete;

  std::size_t size() const { return in_order_ + stragglers_.size(); }

  // If this throws, no search finds the entry, but pop_expired() may return it.
  void add(EventNanos time, std::uint32_t hash, SlabId id) {
    if (end_ - first_ == capacity_ || end_ == last_number_) [[unlikely]]
      rebuild();
    const bool is_straggler = time < newest_;
    if (is_straggler) {
      stragglers_.insert({time, hash, id});
      if (time < expired_before_) return;
    }
    Crowd* const crowd = crowd_of(hash);
    if (crowd != nullptr) crowd->insert({time, hash, id});
    append(time, hash, id, crowd != nullptr);
    if (is_straggler) return;
    newest_ = time;
    ++in_order_;
  }
  // Sorts the entries first, so that they need not be stragglers.
  void add_all(std::vector<Entry> entries);

  // Calls visit(id) for the entries with this hash and with times from `first` to `last`. It must not change the ring.
  template <class Visit>
  void each(std::uint32_t hash, EventNanos first, EventNanos last, const Visit& visit) {
    if (in_order_ == 0) return;
    first = std::max(first, expired_before_);
    const Crowd* crowd = crowd_of(hash);
    if (crowd == nullptr) {
      if (each_in_chain(hash, first, last, visit)) return;
      dissolve_chain(hash);
      if ((crowd = crowd_of(hash)) == nullptr) return;
    }
    crowd->each_from([first](const Entry& entry) { return entry.time < first; },
                     [&](const Entry& entry) { return entry.time <= last && (visit(entry.id), true); });
  }

  // Lets the entries before this time expire, also those that are added later. No search finds them any more.
  void expire_before(EventNanos time) {
    expired_before_ = std::max(expired_before_, time);
    newest_ = std::max(newest_, time);
  }
  // Removes the oldest entry and returns its id, if it is before this time. Otherwise it returns kNoSlabId. The time
  // must have expired.
  SlabId pop_expired(EventNanos time) {
    const bool is_straggler = is_straggler_next();
    if (!is_straggler && in_order_ == 0) return kNoSlabId;
    const Entry entry = is_straggler ? stragglers_.front() : slot(first_).entry;
    if (entry.time >= time) return kNoSlabId;
    if (is_straggler) {
      stragglers_.pop_front();
    } else {
      --in_order_;
      // The older entries that follow were stragglers, so they have left already.
      for (++first_; first_ != end_ && slot(first_).entry < entry;) ++first_;
    }
    if (!crowds_.empty()) leave_crowd(entry.hash, entry.id);
    if (capacity_ > kNeverShrinks && size() < capacity_ / 8) [[unlikely]]
      shrink();
    return entry.id;
  }

  // ---- for prefetching

  // Returns the id of an entry that leaves about so many positions after the next one. The ring must not be empty.
  SlabId near_front(std::uint32_t positions) const {
    if (is_straggler_next()) return stragglers_.near_front(positions).id;
    const Entry& front = slot(first_).entry;
    const Entry& later = slot(first_ + std::min(positions, end_ - first_ - 1)).entry;
    return later < front ? front.id : later.id;
  }
  // The next two functions take at most Upcoming::kMost hashes. This one loads their buckets into the cache.
  void prefetch_buckets(std::span<const std::uint32_t> hashes) const;
  // Loads their chains too. Fills `ids` with some ids that have these hashes, and returns their number.
  std::size_t prefetch_chains(std::span<const std::uint32_t> hashes, std::span<SlabId> ids) const;

 private:
  using Crowd = SortedRuns<Entry>;
  struct Slot {
    Entry entry;
    std::uint32_t older;  // This is the number of the next slot in the chain.
  };

  static constexpr std::size_t kLongestChain = 8;
  static constexpr std::size_t kNeverShrinks = 16'384;  // A ring with at most this many slots does not shrink.

  Slot& slot(std::uint32_t number) const { return slots_[number & (capacity_ - 1)]; }
  std::uint32_t& bucket(std::uint32_t hash) const { return buckets_[hash & (2 * capacity_ - 1)]; }
  Crowd* crowd_of(std::uint32_t hash) {
    if (crowds_.empty()) return nullptr;
    const auto found = crowds_.find(hash);
    return found != crowds_.end() ? &found->second : nullptr;
  }
  bool is_straggler_next() const {
    return !stragglers_.empty() && (in_order_ == 0 || stragglers_.front() < slot(first_).entry);
  }

  void append(EventNanos time, std::uint32_t hash, SlabId id, bool is_in_crowd) {
    const std::uint32_t number = end_++;
    slot(number) = {{time, hash, id}, is_in_crowd ? 0 : std::exchange(bucket(hash), number)};
  }

  // Returns false, and visits nothing, if the chain is too long.
  template <class Visit>
  bool each_in_chain(std::uint32_t hash, EventNanos first, EventNanos last, const Visit& visit) const {
    std::array<const Entry*, kLongestChain> found;  // The last one will be visited first.
    std::size_t count = 0;
    std::size_t steps = 0;
    for (std::uint32_t number = bucket(hash); number >= first_; number = slot(number).older) {
      if (++steps > kLongestChain) return false;
      const Entry& entry = slot(number).entry;
      if (entry.hash != hash || entry.time < first || entry.time > last) continue;
      std::size_t at = count++;
      for (; at > 0 && *found[at - 1] < entry; --at) found[at] = found[at - 1];
      found[at] = &entry;
    }
    while (count > 0) visit(found[--count]->id);
    return true;
  }

  void leave_crowd(std::uint32_t hash, SlabId id);
  void dissolve_chain(std::uint32_t hash);
  // Moves the entries to a ring of a fitting size, and numbers them from 1. Nothing changes if it throws.
  void rebuild();
  void shrink();
  static std::size_t bytes_of_tables(std::size_t capacity);
  static void free_tables(Slot* slots, std::size_t capacity);

  // One allocation has the slots, and then two buckets for each.
  Slot* slots_ = nullptr;
  std::uint32_t* buckets_ = nullptr;
  std::size_t capacity_ = 0;  // This is the number of slots, which is a power of two.
  // The ring has the numbers from `first_` to before `end_`. Its first entry is no straggler.
  std::uint32_t first_ = 1;
  std::uint32_t end_ = 1;
  std::uint32_t last_number_ = 0;  // The ring is rebuilt at this number, so that the numbers never overflow.
  std::size_t in_order_ = 0;       // This many entries are not stragglers.
  EventNanos newest_ = kUntimed;   // An entry before this time is a straggler.
  EventNanos expired_before_ = kUntimed;
  SortedRuns<Entry> stragglers_;
  FlatMap<std::uint32_t, Crowd> crowds_;
};

}  // namespace penstock::detail
