// Allocates and frees the slabs of a pool. These steps are rare and the same for all types of values, so they are not
// inline.
#include "penstock/detail/tables/slabs.hpp"

#include <algorithm>

#include "runtime/tables/huge_pages.hpp"

namespace penstock::detail {
namespace {

// These two limit the unused parts of huge pages to a quarter of a pool's memory, and a sixteenth of each page.
constexpr SlabId kPagesOfUsualSlabs = 4;
constexpr std::size_t kFewestSlabsInPage = 16;

char* start_of_huge_page(void* address) {
  return static_cast<char*>(address) - reinterpret_cast<std::uintptr_t>(address) % kHugePageBytes;
}

}  // namespace

SlabPool::~SlabPool() {
  for (SlabId number = 0; number < slabs_.size(); ++number) free_memory(number);
}

void SlabPool::swap(SlabPool& other) noexcept {
  slabs_.swap(other.slabs_);
  std::swap(open_, other.open_);
  std::swap(spare_, other.spare_);
  std::swap(taken_, other.taken_);
  std::swap(slabs_in_page_, other.slabs_in_page_);
  std::swap(alignment_bits_, other.alignment_bits_);
}

bool SlabPool::is_in_huge_page(SlabId number) const {
  return slabs_in_page_ > 0 && number >= kPagesOfUsualSlabs * slabs_in_page_;
}

// It searches from the end, where a pool that grows or is destroyed has a slab with memory.
char* SlabPool::huge_page_of(SlabId number) const {
  const std::size_t first = number - number % slabs_in_page_;
  for (std::size_t end = std::min(first + slabs_in_page_, slabs_.size()); end > first; --end) {
    if (void* const values = slabs_[end - 1].values) return start_of_huge_page(values);
  }
  return nullptr;
}

// Gives memory to the first open slab. If no slab is open, it adds one.
void SlabPool::allocate(std::size_t size, std::uint32_t alignment) {
  if (open_ == kNoSlabId) {
    const auto number = static_cast<SlabId>(slabs_.size());
    if (number == kNoSlabId / kWidth) throw std::bad_alloc();
    slabs_.push_back({nullptr, none_taken(number), 0, kNoSlabId});
    open_ = number;
  }
  alignment_bits_ = static_cast<std::uint8_t>(std::countr_zero(alignment));
  if (open_ == kSmallSlabs && size * kWidth <= kHugePageBytes / kFewestSlabsInPage)
    slabs_in_page_ = static_cast<std::uint16_t>(kHugePageBytes / (size * kWidth));
  const std::size_t bytes = size * capacity(open_);
  if (is_in_huge_page(open_)) {
    char* page = huge_page_of(open_);
    if (page == nullptr) page = static_cast<char*>(allocate_huge(kHugePageBytes));
    slabs_[open_].values = page + open_ % slabs_in_page_ * bytes;
  } else if (is_over_aligned()) {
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
  if (is_in_huge_page(number)) {
    if (values != nullptr && huge_page_of(number) == nullptr) free_huge(start_of_huge_page(values), kHugePageBytes);
    return;
  }
  // With ?: instead, clang 16 makes both calls.
  if (is_over_aligned()) return ::operator delete(values, std::align_val_t(alignment()));
  ::operator delete(values);
}

}  // namespace penstock::detail
