// g++ allocates gigabytes in blocks of 2 MiB, and is faster if they are huge pages. Some kernels provide huge pages only
// on request, and g++ does not request them. with-fast-memory preloads this library, which does.
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

void* mmap(void* address, size_t size, int protection, int flags, int file, off_t offset) {
  void* const block = (void*)syscall(SYS_mmap, address, size, protection, flags, file, offset);
  if (block != MAP_FAILED && (flags & MAP_ANONYMOUS) && size >= (2 << 20)) madvise(block, size, MADV_HUGEPAGE);
  return block;
}
