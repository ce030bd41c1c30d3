// Allocates and frees the slabs of a pool. These steps are rare and the same for all types of values, so they are not
// inline.
#include "penstock/detail/tables/slabs.hpp"

namespace penstock::detail {

SlabPool::~SlabPool() {
  for (SlabId number = 0; number < slabs_.size(); ++number) free_memory(number);
}

void SlabPool::swap(SlabPool& other) noexcept {
  slabs_.swap(other.slabs_);
  std::swap(open_, other.open_);
  std::swap(spare_, other.spare_);
  std::swap(taken_, other.taken_);
  std::swap(alignment_, other.alignment_);
}

// Gives memory to the first open slab. If no slab is open, it adds one.
void SlabPool::allocate(std::size_t size, std::uint32_t alignment) {
  if (open_ == kNoSlabId) {
    const auto number = static_cast<SlabId>(slabs_.size());
    if (number == kNoSlabId / kWidth) throw std::bad_alloc();
    slabs_.push_back({nullptr, none_taken(number), 0, kNoSlabId});
    open_ = number;
  }
  alignment_ = alignment;
  const std::size_t bytes = size * capacity(open_);
  if (is_over_aligned()) {
    slabs_[open_].values = ::operator new(bytes, std::align_val_t(alignment));
  } else {
    slabs_[open_].values = ::operator new(bytes);
  }
}

// One empty slab stays, so that a value that comes and goes allocates nothing.
void SlabPool::retire(SlabId number) {
  // A large pool that has become empty frees everything, by swapping with a new pool.
  if (taken_ == 0 && slabs_.size() > kSmallSlabs) return SlabPool().swap(*this);
  // This slab becomes the spare one. The previous spare slab is freed, unless it has got values again.
  const SlabId before = std::exchange(spare_, number);
  if (before != number && before != kNoSlabId && slabs_[before].taken == none_taken(before)) free_memory(before);
}

void SlabPool::free_memory(SlabId number) {
  void* const values = std::exchange(slabs_[number].values, nullptr);
  // With ?: instead, clang 16 makes both calls.
  if (is_over_aligned()) return ::operator delete(values, std::align_val_t(alignment_));
  ::operator delete(values);
}

}  // namespace penstock::detail
