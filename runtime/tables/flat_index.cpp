#include "penstock/detail/tables/flat_index.hpp"

#include <algorithm>

#include "runtime/tables/huge_pages.hpp"

namespace penstock::detail {

std::size_t FlatIndex::first_ids(const std::uint32_t* hashes, std::size_t count, SlabId* ids) const {
  if (size_ == 0) return 0;
  // A search often goes on for a few slots, which may be in the next cache line.
  constexpr std::uint32_t kUsualSteps = 4;
  for (std::size_t i = 0; i < count; ++i) {
    const std::uint32_t at = home(hashes[i]);
    prefetch_line(slots_ + at);
    prefetch_line(slots_ + std::min(at + kUsualSteps, capacity_ - 1));
  }
  std::size_t found = 0;
  for (std::size_t i = 0; i < count; ++i) {
    ids[found] = find(hashes[i], [](SlabId /*id*/) { return true; });
    found += ids[found] != kNoSlabId ? 1 : 0;
  }
  return found;
}

FlatIndex::Slot* FlatIndex::new_slots(std::uint32_t capacity) {
  const std::size_t bytes = capacity * sizeof(Slot);
  auto* const slots = static_cast<Slot*>(bytes < kHugePageBytes ? ::operator new(bytes) : allocate_huge(bytes));
  std::uninitialized_fill_n(slots, capacity, Slot());
  return slots;
}

void FlatIndex::free_slots(Slot* slots, std::uint32_t capacity) noexcept {
  const std::size_t bytes = capacity * sizeof(Slot);
  if (bytes < kHugePageBytes) return ::operator delete(slots);
  free_huge(slots, bytes);
}

void FlatIndex::grow() {
  const std::uint32_t more = capacity_ == 0 ? kFirstCapacity : capacity_ < kDoublesUntil ? capacity_ : capacity_ / 2;
  if (capacity_ + more < capacity_) throw std::bad_alloc();
  resize(capacity_ + more);
}

void FlatIndex::shrink() {
  try {
    resize(capacity_ / 4);
  } catch (const std::bad_alloc&) {  // The larger table works too.
  }
}

void FlatIndex::resize(std::uint32_t capacity) {
  Slot* const old = std::exchange(slots_, new_slots(capacity));
  const std::uint32_t count = std::exchange(capacity_, capacity);
  for (std::uint32_t at = 0; at < count; ++at) {
    if (old[at].id != kNoSlabId) put(old[at]);
  }
  free_slots(old, count);
}

}  // namespace penstock::detail
