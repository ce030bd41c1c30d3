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

}  // namespace penstock::detail
