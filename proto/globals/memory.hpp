// Reads and compares the memory of this process, without knowing its types. Other threads may change or free it meanwhile,
// and it may have bytes that a sanitizer guards. So these functions neither fault nor show their accesses to a sanitizer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::proto_globals {

using Word = std::uintptr_t;
inline constexpr Word kWord = sizeof(Word);

struct Range {
  Word begin = 0;
  Word end = 0;

  bool contains(Word address) const { return address >= begin && address < end; }
};

inline void* pointer_to(Word address) { return reinterpret_cast<void*>(address); }
inline Word address_of(const void* pointer) { return reinterpret_cast<Word>(pointer); }

// Returns the number at this offset, or 0 if `bytes` ends before it.
template <class T = Word>
T number_in(std::string_view bytes, Word offset) {
  T number{};
  if (offset + sizeof number <= bytes.size()) std::memcpy(&number, bytes.data() + offset, sizeof number);
  return number;
}

// These three need memory that exists, such as that of a variable.
void copy_bytes(void* to, const void* from, Word size);
bool has_bytes(Word address, std::string_view bytes);
std::string bytes_at(Word address, Word size);

template <class T = Word>
T number_at(Word address) {
  T number{};
  copy_bytes(&number, pointer_to(address), sizeof number);
  return number;
}

// Returns nothing if a part of the range cannot be read.
std::optional<std::string> try_to_read(Word address, Word size);

// Returns false for most numbers, and true for each address of this process.
bool may_be_address(Word word);

// Returns the usable size of the block that malloc() or `new` has returned at this address, or 0 if there is none.
Word size_of_block(Word address);
// Returns whether the allocator is that of glibc, for which `delete` can free a block of aligned_alloc().
bool has_plain_allocator();

// Returns the mappings of this process, by their ends. It leaves out the shadow memory of sanitizers.
std::map<Word, Range> read_mappings();

// The hash of some memory at one moment.
struct Digest {
  // `begins_as_zeros` says that no file backs the memory, so pages that were never used need no reading.
  static Digest of(Range memory, Word root = 0, bool begins_as_zeros = false);
  bool is_current() const { return of(memory, root, begins_as_zeros).hash == hash; }

  Range memory;
  Word root = 0;  // the offset of the pointer in a variable that leads here
  bool begins_as_zeros = false;
  std::uint64_t hash = 0;  // 0 if all bytes are zero
};

// Remembers a variable and its blocks on the heap, to find out whether they have changed.
class Trace {
 public:
  // Add a block after the memory that points to it, so that it is not read after it was freed.
  void add(Word address, std::string_view bytes);
  void add(const Digest& digest) { digests_.push_back(digest); }

  // The small parts are cheap to compare, and the large ones are not.
  bool has_large_parts() const { return !digests_.empty(); }
  bool are_small_parts_same() const {
    for (const Copy& copy : copies_) {
      if (!has_bytes(copy.address, copy.bytes)) return false;
    }
    return true;
  }
  bool are_large_parts_same() const;

 private:
  struct Copy {
    Word address;
    std::string bytes;
  };

  std::vector<Copy> copies_;
  Word copied_bytes_ = 0;
  std::vector<Digest> digests_;
};

}  // namespace penstock::proto_globals
