// Maps the memory of large tables directly, because malloc() would mix it with small allocations.
#include "runtime/tables/huge_pages.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <new>

namespace penstock::detail {
namespace {

// The process keeps one free page, so that a table whose size swings around the end of a page does not map it each
// time.
std::atomic<void*> spare_huge_page{nullptr};

}  // namespace

void* allocate_huge(std::size_t bytes) {
  if (void* const spare = bytes == kHugePageBytes ? spare_huge_page.exchange(nullptr) : nullptr) return spare;
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const std::size_t kept = (bytes + page - 1) / page * page;
  // mmap() aligns only to a usual page, so this maps more, and returns both ends.
  void* const mapped =
      ::mmap(nullptr, kept + kHugePageBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) throw std::bad_alloc();
  const std::size_t before = kHugePageBytes - reinterpret_cast<std::uintptr_t>(mapped) % kHugePageBytes;
  char* const memory = static_cast<char*>(mapped) + before;
  ::munmap(mapped, before);
  if (before < kHugePageBytes) ::munmap(memory + kept, kHugePageBytes - before);
  ::madvise(memory, kept, MADV_HUGEPAGE);
  return memory;
}

void prefer_huge_pages(void* memory, std::size_t bytes) noexcept {
  if (std::align(kHugePageBytes, kHugePageBytes, memory, bytes) != nullptr)
    ::madvise(memory, bytes - bytes % kHugePageBytes, MADV_HUGEPAGE);
}

void free_huge(void* memory, std::size_t bytes) noexcept {
  if (bytes == kHugePageBytes) memory = spare_huge_page.exchange(memory);
  if (memory != nullptr) ::munmap(memory, bytes);
}

}  // namespace penstock::detail
