// The timers of one loop, as a heap. Each timer knows its index in the heap, so that it can be cancelled in O(log n).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "penstock/loop.hpp"

namespace penstock {

// Use it on the loop's thread only. Its functions return removed callbacks instead of calling or destroying them,
// because callbacks may use the timers.
class Loop::Timers {
 public:
  bool empty() const { return heap_.empty(); }
  TimePoint next() const { return heap_.empty() ? TimePoint::max() : heap_.front().at; }

  // `owner` groups timers for remove_all_of(). It may be null.
  Timer add(TimePoint at, Callback callback, detail::OwnTimers* owner);
  bool is_next(const Timer& timer) const { return heap_.front().slot == timer.slot; }

  // Returns the callback, or nothing if the timer has run or was removed.
  Callback remove(const Timer& timer);
  // Must not be empty.
  Callback remove_next() { return remove_slot(heap_.front().slot); }
  std::vector<Callback> remove_all_of(detail::OwnTimers& owner);
  std::vector<Callback> remove_all();

 private:
  static constexpr std::uint32_t kNone = detail::OwnTimers::kNone;
  static constexpr std::size_t kWidth = 4;  // children of each heap node; flatter than a binary heap
  static constexpr std::size_t kRetained =
      64;  // the number of slots above which memory is freed when the last timer goes

  // Ordered by time, then by age.
  struct Entry {
    TimePoint at;
    std::uint64_t number;
    std::uint32_t slot;
    friend bool operator<(const Entry& a, const Entry& b) { return a.at != b.at ? a.at < b.at : a.number < b.number; }
  };
  // The fixed storage of a timer. Free slots form a list through `next`.
  struct Slot {
    Callback callback;
    std::uint64_t number = 0;  // 0: the slot is free
    detail::OwnTimers* owner = nullptr;
    std::uint32_t index = 0;       // in the heap
    std::uint32_t before = kNone;  // this and `next` link the timers of one owner
    std::uint32_t next = kNone;
  };

  std::uint32_t free_slot();
  void link(std::uint32_t slot, detail::OwnTimers& owner);
  void unlink(const Slot& slot);
  Callback remove_slot(std::uint32_t slot);
  void put(std::size_t index, const Entry& entry);
  void rise(std::size_t index, const Entry& entry);
  void sink(std::size_t index, const Entry& entry);

  std::vector<Entry> heap_;
  std::vector<Slot> slots_;
  std::uint32_t free_ = kNone;
  std::uint64_t last_number_ = 0;
};

}  // namespace penstock
