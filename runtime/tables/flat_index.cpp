#include "penstock/detail/tables/flat_index.hpp"

namespace penstock::detail {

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
  const std::unique_ptr<Slot[]> old(std::exchange(slots_, new Slot[capacity]));
  const std::uint32_t count = std::exchange(capacity_, capacity);
  for (std::uint32_t at = 0; at < count; ++at) {
    if (old[at].id != kNoSlabId) put(old[at]);
  }
}

}  // namespace penstock::detail
