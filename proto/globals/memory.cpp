#include "proto/globals/memory.hpp"

#include <dlfcn.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>

#include "absl/hash/hash.h"

// NOLINTBEGIN: the sanitizers have chosen these names
extern "C" [[gnu::weak]] int __sanitizer_get_ownership(const volatile void* block);
extern "C" [[gnu::weak]] std::size_t __sanitizer_get_allocated_size(const volatile void* block);
// NOLINTEND

namespace penstock::proto_globals {
namespace {

// The accesses are volatile, so that the compiler does not turn the loops into calls that a sanitizer intercepts.
using LooseWord [[gnu::may_alias, gnu::aligned(1)]] = volatile Word;

constexpr Word kChunk = Word{64} << 10;

bool has_sanitizer() { return __sanitizer_get_ownership != nullptr; }

Word page_size() { return getauxval(AT_PAGESZ); }

bool read_into(char* to, Word address, Word size) {
  const int earlier_error = errno;
  const iovec local{to, size};
  const iovec remote{pointer_to(address), size};
  const long got = syscall(SYS_process_vm_readv, getpid(), &local, 1UL, &remote, 1UL, 0UL);
  bool is_read = got >= 0 && static_cast<Word>(got) == size;
  // Emulators and sandboxes lack that call.
  if (got < 0 && errno != EFAULT) {
    const std::map<Word, Range> mappings = read_mappings();
    auto next = mappings.upper_bound(address);
    Word reached = address;
    for (; next != mappings.end() && next->second.contains(reached) && reached < address + size; ++next) {
      reached = next->first;
    }
    is_read = reached >= address + size && syscall(SYS_madvise, address & -page_size(), size, MADV_NORMAL) == 0;
    if (is_read) copy_bytes(to, pointer_to(address), size);
  }
  errno = earlier_error;
  return is_read;
}

// Without swap, a page that is not in memory has never been used.
bool is_untouched(Word address, Word size) {
  struct sysinfo system {};
  std::array<unsigned char, kChunk / 4096 + 1> pages{};
  const Word first = address & -page_size();
  return mincore(pointer_to(first), address + size - first, pages.data()) == 0 &&
         std::ranges::none_of(pages, [](unsigned char page) { return (page & 1) != 0; }) && sysinfo(&system) == 0 &&
         system.totalswap == 0;
}

}  // namespace

__attribute__((no_sanitize("address", "thread", "undefined"))) void copy_bytes(void* to, const void* from, Word size) {
  auto* const target = static_cast<volatile char*>(to);
  const auto* const source = static_cast<const volatile char*>(from);
  Word at = 0;
  for (; at + kWord <= size; at += kWord) {
    *reinterpret_cast<LooseWord*>(target + at) = *reinterpret_cast<const LooseWord*>(source + at);
  }
  for (; at < size; ++at) target[at] = source[at];
}

__attribute__((no_sanitize("address", "thread", "undefined"))) bool has_bytes(Word address, std::string_view bytes) {
  const char* const expected = bytes.data();
  const Word size = bytes.size();
  Word at = 0;
  for (; at + kWord <= size; at += kWord) {
    if (*reinterpret_cast<const LooseWord*>(address + at) != *reinterpret_cast<const LooseWord*>(expected + at))
      return false;
  }
  for (; at < size; ++at) {
    if (*reinterpret_cast<const volatile char*>(address + at) != expected[at]) return false;
  }
  return true;
}

std::string bytes_at(Word address, Word size) {
  std::string bytes(size, '\0');
  copy_bytes(bytes.data(), pointer_to(address), size);
  return bytes;
}

std::optional<std::string> try_to_read(Word address, Word size) {
  // The last byte comes first, so that a wrong size allocates nothing.
  if (char last = 0; size > kChunk && !read_into(&last, address + size - 1, 1)) return std::nullopt;
  std::string bytes(size, '\0');
  if (size > 0 && !read_into(bytes.data(), address, size)) return std::nullopt;
  return bytes;
}

bool may_be_address(Word word) {
  // Only a program that is not position-independent has addresses below 4 GiB, and these follow its own headers.
  static const Word lowest = std::min<Word>(getauxval(AT_PHDR), Word{1} << 32);
  return word >= lowest && word < Word{1} << 48;
}

bool has_plain_allocator() {
  return !has_sanitizer() && dlsym(RTLD_DEFAULT, "malloc") == dlsym(RTLD_DEFAULT, "__libc_malloc");
}

Word size_of_block(Word address) {
  if (!may_be_address(address) || address % kWord != 0) return 0;
  const void* const block = pointer_to(address);
  if (has_sanitizer()) return __sanitizer_get_ownership(block) != 0 ? __sanitizer_get_allocated_size(block) : 0;
  // A block of glibc follows a word with its size. Its bit 1 says that the block has a mapping of its own. Bit 0 of the next
  // such word says that the block is in use.
  std::array<Word, 2> header{};
  if (address % 16 != 0 || !read_into(reinterpret_cast<char*>(header.data()), address - 16, 16)) return 0;
  const Word size = header[1] & ~Word{7};
  if (size < 32 || size % 16 != 0 || size >= Word{1} << 40) return 0;
  if ((header[1] & 2) != 0) return (header[0] + size) % page_size() == 0 ? size - 16 : 0;
  Word next = 0;
  return read_into(reinterpret_cast<char*>(&next), address - kWord + size, kWord) && (next & 1) != 0 ? size - kWord : 0;
}

std::map<Word, Range> read_mappings() {
  constexpr Word kLargerThanAnyBlock = Word{256} << 30;
  std::map<Word, Range> mappings;
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    char* rest = nullptr;
    const Word begin = std::strtoull(line.c_str(), &rest, 16);
    const Word end = std::strtoull(rest + 1, &rest, 16);
    if (rest[1] == 'r' && end - begin < kLargerThanAnyBlock) mappings.emplace(end, Range{begin, end});
  }
  return mappings;
}

Digest Digest::of(Range memory, Word root, bool begins_as_zeros) {
  Digest digest{memory, root, begins_as_zeros};
  std::string chunk(std::min(kChunk, memory.end - memory.begin), '\0');
  for (Word at = memory.begin; at < memory.end; at += kChunk) {
    const Word size = std::min(kChunk, memory.end - at);
    if (begins_as_zeros && is_untouched(at, size)) continue;
    if (!read_into(chunk.data(), at, size)) return {memory, root, begins_as_zeros, ~std::uint64_t{0}};
    const bool has_only_zeros = chunk[0] == '\0' && std::memcmp(chunk.data(), chunk.data() + 1, size - 1) == 0;
    if (!has_only_zeros) digest.hash += absl::HashOf(std::string_view(chunk.data(), size), at);
  }
  return digest;
}

void Trace::add(Word address, std::string_view bytes) {
  // About so many bytes can be compared in the time that a stream needs for one element.
  constexpr Word kMostCopied = 2048;
  constexpr Word kCostOfPart = 16;
  copied_bytes_ += bytes.size() + kCostOfPart;
  if (copied_bytes_ > kMostCopied) return add(Digest::of({address, address + bytes.size()}));
  copies_.push_back({address, std::string(bytes)});
}

bool Trace::are_large_parts_same() const { return std::ranges::all_of(digests_, &Digest::is_current); }

}  // namespace penstock::proto_globals
