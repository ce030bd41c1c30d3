// Implements the steps of a JoinRing that few elements need: prefetching, forming crowds, and changing its size.
#include "penstock/detail/state/join_ring.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <new>
#include <span>
#include <utility>
#include <vector>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/graph/upcoming.hpp"
#include "penstock/detail/tables/prefetch.hpp"
#include "penstock/detail/tables/slabs.hpp"
#include "runtime/tables/huge_pages.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kFewestRingSlots = 16;
constexpr std::size_t kMostRingSlots = std::size_t{1} << 31;
// A ring is rebuilt after so many rounds at the latest.
constexpr std::size_t kMostRoundsOfRing = 1024;
// A rebuild prefetches the bucket of the slot at this distance.
constexpr std::uint32_t kSlotsAhead = 32;

}  // namespace

void JoinRing::add_all(std::vector<Entry> entries) {
  if (!std::is_sorted(entries.begin(), entries.end())) std::stable_sort(entries.begin(), entries.end());
  for (const Entry& entry : entries) add(entry.time, entry.hash, entry.id);
}

void JoinRing::prefetch_buckets(std::span<const std::uint32_t> hashes) const {
  if (capacity_ == 0) return;
  for (const std::uint32_t hash : hashes) preload_line(&bucket(hash));
}

// It takes one step in all chains together, so that their slots load at the same time. The loops count instead of
// branching, because the processor cannot predict the length of a chain.
std::size_t JoinRing::prefetch_chains(std::span<const std::uint32_t> hashes, std::span<SlabId> ids) const {
  if (in_order_ == 0) return 0;
  prefetch_buckets(hashes);
  struct Search {
    std::uint32_t hash;
    std::uint32_t number;
  };
  std::array<Search, Upcoming::kMost> searches;
  std::size_t open = 0;
  for (const std::uint32_t hash : hashes) {
    searches[open] = {hash, bucket(hash)};
    open += static_cast<std::size_t>(searches[open].number >= first_);
  }
  std::size_t found = 0;
  for (std::size_t step = 0; step < kLongestChain && open > 0 && found + open <= ids.size(); ++step) {
    const std::span<const Search> present(searches.data(), std::exchange(open, 0));
    for (const Search& search : present) prefetch(slot(search.number));
    for (const auto [hash, number] : present) {
      const auto& [entry, older] = slot(number);
      ids[found] = entry.id;
      found += static_cast<std::size_t>(entry.hash == hash) & static_cast<std::size_t>(entry.time >= expired_before_);
      searches[open] = {hash, older};
      open += static_cast<std::size_t>(older >= first_);
    }
  }
  return found;
}

// The oldest entry of all is the first one of its crowd, unless it had expired before it could join the crowd.
void JoinRing::leave_crowd(std::uint32_t hash, SlabId id) {
  const auto found = crowds_.find(hash);
  if (found == crowds_.end() || found->second.front().id != id) return;
  found->second.pop_front();
  if (found->second.empty()) crowds_.erase(found);
}

// Gives each hash in the chain a crowd. Nothing changes if it throws.
void JoinRing::dissolve_chain(std::uint32_t hash) {
  std::vector<Entry> entries;
  for (std::uint32_t number = bucket(hash); number >= first_; number = slot(number).older) {
    if (slot(number).entry.time >= expired_before_) entries.push_back(slot(number).entry);
  }
  std::ranges::reverse(entries);
  try {
    for (const Entry& entry : entries) crowds_.try_emplace(entry.hash).first->second.insert(entry);
  } catch (...) {
    for (const Entry& entry : entries) {
      if (const auto found = crowds_.find(entry.hash); found != crowds_.end()) crowds_.erase(found);
    }
    throw;
  }
  bucket(hash) = 0;
}

std::size_t JoinRing::bytes_of_tables(std::size_t capacity) {
  return capacity * (sizeof(Slot) + 2 * sizeof(std::uint32_t));
}

void JoinRing::free_tables(Slot* slots, std::size_t capacity) {
  const std::size_t bytes = bytes_of_tables(capacity);
  if (bytes < kHugePageBytes) return ::operator delete(slots);
  free_huge(slots, bytes);
}

void JoinRing::rebuild() {
  const std::size_t capacity = std::bit_ceil(std::max(2 * size(), kFewestRingSlots));
  if (capacity > kMostRingSlots) throw std::bad_alloc();
  const std::size_t bytes = bytes_of_tables(capacity);
  void* const tables = bytes < kHugePageBytes ? ::operator new(bytes) : allocate_huge(bytes);
  Slot* const old = std::exchange(slots_, static_cast<Slot*>(tables));
  const std::size_t old_capacity = std::exchange(capacity_, capacity);
  const std::uint32_t old_end = std::exchange(end_, 1);
  buckets_ = reinterpret_cast<std::uint32_t*>(slots_ + capacity);
  std::fill_n(buckets_, 2 * capacity, 0);
  last_number_ = static_cast<std::uint32_t>(std::min<std::size_t>(kMostRoundsOfRing * capacity, UINT32_MAX));
  const auto old_entry = [&](std::uint32_t number) -> const Entry& { return old[number & (old_capacity - 1)].entry; };
  EventNanos newest = kUntimed;
  for (std::uint32_t number = std::exchange(first_, 1); number != old_end; ++number) {
    if (old_end - number > kSlotsAhead) prefetch_line(&bucket(old_entry(number + kSlotsAhead).hash));
    const auto& [time, hash, id] = old_entry(number);
    if (time < std::min(newest, expired_before_)) continue;  // A straggler that has expired needs no slot.
    newest = std::max(newest, time);
    append(time, hash, id, crowd_of(hash) != nullptr);
  }
  free_tables(old, old_capacity);
}

void JoinRing::shrink() {
  try {
    rebuild();
  } catch (const std::bad_alloc&) {  // The larger ring works too.
  }
}

}  // namespace penstock::detail
