// glibc keeps freed memory in the arena of each thread. With several threads, that can be three times the memory in use, and
// it counts for the memory limit. So a worker with a limit gives such memory back to the system.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace penstock::worker {

// Thread-safe.
class HeapTrimmer {
 public:
  // A limit of 0 means unlimited.
  explicit HeapTrimmer(std::uint64_t memory_limit) : memory_limit_(memory_limit) {}

  // Trims the heap if the process uses more than half of the limit. Call it often: it limits its own rate.
  void check();

 private:
  using TimePoint = std::chrono::steady_clock::time_point;

  const std::uint64_t memory_limit_;
  std::atomic<TimePoint> next_check_{};  // the latest possible time while a thread checks
};

}  // namespace penstock::worker
