// Memory for large tables. With the usual pages of 4 KiB, nearly each access to such a table also misses the
// processor's cache of addresses, and filling the table costs a page fault for every few entries. So large tables ask
// Linux for transparent huge pages. If it has none, the memory has usual pages.
#pragma once

#include <cstddef>

namespace penstock::detail {

inline constexpr std::size_t kHugePageBytes = std::size_t{2} << 20;

// Returns memory whose address is a multiple of kHugePageBytes. Throws std::bad_alloc. Both functions are thread-safe.
void* allocate_huge(std::size_t bytes);
// `bytes` must be the size of the allocation.
void free_huge(void* memory, std::size_t bytes) noexcept;

// Asks for huge pages for those parts of an ordinary allocation that fill one.
void prefer_huge_pages(void* memory, std::size_t bytes) noexcept;

// Reserves room in a vector or a string that is about to be filled.
template <class Container>
void reserve_huge(Container& container, std::size_t size) {
  if (size <= container.capacity()) return;
  // The advice must come before the old elements are copied.
  Container larger;
  larger.reserve(size);
  prefer_huge_pages(larger.data(), size * sizeof(typename Container::value_type));
  larger.assign(container.data(), container.data() + container.size());
  container.swap(larger);
}

}  // namespace penstock::detail
