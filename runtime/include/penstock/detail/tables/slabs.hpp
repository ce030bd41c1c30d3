// A pool for many values of one type, such as the entries of a hash table. It allocates memory in *slabs* of up to 64
// values instead of once for each value. A value never moves, and has a 32-bit id, so an index such as FlatIndex needs
// only half the space of a pointer to refer to it.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <utility>
#include <vector>

namespace penstock::detail {

using SlabId = std::uint32_t;
inline constexpr SlabId kNoSlabId = ~SlabId{0};

// Allocates the slabs and hands out ids, with the same code for all types of values. An id consists of the number of a
// slab and a position in it. A slab that has room is *open*, and the open slabs form a list.
class SlabPool {
 public:
  // Returns the number of values, including those that are being made or destroyed.
  std::size_t size() const { return taken_; }
  // Returns the first id in use that is not below `from`, or kNoSlabId.
  SlabId next(SlabId from) const {
    std::uint64_t wanted = kAll << (from % kWidth);
    for (SlabId number = from / kWidth; number < slabs_.size(); ++number, wanted = kAll) {
      if (const std::uint64_t live = slabs_[number].live & wanted) return number * kWidth + std::countr_zero(live);
    }
    return kNoSlabId;
  }
  // Returns the id that a pool gives out after so many others, if it has erased no value.
  static SlabId id_after(std::size_t values) {
    SlabId number = 0;
    for (; number < kSmallSlabs && values >= capacity(number); ++number) values -= capacity(number);
    return number * kWidth + static_cast<SlabId>(values);
  }

 protected:
  SlabPool() = default;
  SlabPool(const SlabPool&) = delete;
  ~SlabPool();

  // Each slab has this many ids, one for each bit of its masks.
  static constexpr SlabId kWidth = 64;
  static constexpr SlabId kSmallSlabs = 5;  // The first slabs have only 2, 4, 8, 16 and 32 values.
  static constexpr std::uint64_t kAll = ~std::uint64_t{0};

  // The memory for up to 64 values. Each mask has one bit for each position.
  struct Slab {
    void* values;         // It is null while the slab is unused.
    std::uint64_t taken;  // These positions are not free. Their values may be under construction or destruction.
    std::uint64_t live;   // These positions have complete values.
    // This is the next slab in the list of those that have room.
    SlabId next_open;
  };

  static std::uint64_t bit(SlabId id) { return std::uint64_t{1} << (id % kWidth); }
  static SlabId capacity(SlabId number) { return number < kSmallSlabs ? 2U << number : kWidth; }
  // The places that a small slab lacks count as taken.
  static std::uint64_t none_taken(SlabId number) { return number < kSmallSlabs ? kAll << capacity(number) : 0; }
  std::size_t alignment() const { return std::size_t{1} << alignment_bits_; }
  bool is_over_aligned() const { return alignment() > __STDCPP_DEFAULT_NEW_ALIGNMENT__; }

  // Reserves a free position, and returns its id. give_back() frees it again.
  SlabId take(std::size_t size, std::uint32_t alignment) {
    if (open_ == kNoSlabId || slabs_[open_].values == nullptr) [[unlikely]]
      allocate(size, alignment);
    Slab& slab = slabs_[open_];
    const SlabId id = open_ * kWidth + std::countr_one(slab.taken);
    slab.taken |= bit(id);
    if (slab.taken == kAll) open_ = slab.next_open;
    ++taken_;
    return id;
  }

  void give_back(SlabId id) {
    Slab& slab = slabs_[id / kWidth];
    // A full slab gets room again, so it joins the list of open slabs.
    if (slab.taken == kAll) slab.next_open = std::exchange(open_, id / kWidth);
    slab.taken &= ~bit(id);
    --taken_;
    if (slab.live == 0) [[unlikely]]
      retire(id / kWidth);
  }

  void swap(SlabPool& other) noexcept;
  void allocate(std::size_t size, std::uint32_t alignment);
  // Runs when a slab has no live value left, and frees memory that is no longer needed.
  void retire(SlabId number);
  void free_memory(SlabId number);
  // The later slabs of a large pool share huge pages. The number of a slab decides its page and its position there.
  bool is_in_huge_page(SlabId number) const;
  // Returns the page of such a slab, or null if none of the slabs of that page has memory.
  char* huge_page_of(SlabId number) const;

  std::vector<Slab> slabs_;
  SlabId open_ = kNoSlabId;   // This is the first of the slabs that have room.
  SlabId spare_ = kNoSlabId;  // This slab became empty last, and keeps its memory.
  SlabId taken_ = 0;
  std::uint16_t slabs_in_page_ = 0;  // It is 0 if the slabs are too large to share huge pages.
  std::uint8_t alignment_bits_ = 0;
};

// Owns values, and gives each an id that stays valid until the value is erased. Ids are used again, and empty slabs are
// freed. The constructor and the destructor of a value may use the container. That is needed because destroying a token
// runs its callback, which may emit into the same node.
template <class T>
class Slabs : public SlabPool {
 public:
  Slabs() = default;
  Slabs(Slabs&& other) noexcept { swap(other); }
  Slabs& operator=(Slabs other) noexcept {
    swap(other);
    return *this;
  }
  [[gnu::noinline]] ~Slabs() {
    for (SlabId id = 0; (id = next(id)) != kNoSlabId; ++id) address(id)->~T();
  }

  T& operator[](SlabId id) const { return *address(id); }

  template <class... Parts>
  SlabId emplace(Parts&&... parts) {
    const SlabId id = take(sizeof(T), alignof(T));
    try {
      ::new (static_cast<void*>(address(id))) T(std::forward<Parts>(parts)...);
    } catch (...) {
      give_back(id);
      throw;
    }
    slabs_[id / kWidth].live |= bit(id);
    return id;
  }

  void erase(SlabId id) {
    slabs_[id / kWidth].live &= ~bit(id);
    address(id)->~T();
    give_back(id);
  }

 private:
  T* address(SlabId id) const { return static_cast<T*>(slabs_[id / kWidth].values) + id % kWidth; }
};

}  // namespace penstock::detail
