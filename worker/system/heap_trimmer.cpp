#include "worker/system/heap_trimmer.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>

#include "worker/system/process_stat.hpp"

namespace penstock::worker {

void HeapTrimmer::check() {
  constexpr TimePoint::duration kShortestPause = std::chrono::milliseconds(50);
  constexpr int kPausePerWork = 20;  // so that a large heap which is really in use costs little time
  if (memory_limit_ == 0) return;
  const TimePoint begin = std::chrono::steady_clock::now();
  TimePoint next = next_check_;
  if (begin < next || !next_check_.compare_exchange_strong(next, TimePoint::max())) return;
  if (resident_bytes(getpid()) > memory_limit_ / 2) malloc_trim(0);
  const TimePoint end = std::chrono::steady_clock::now();
  next_check_ = end + std::max(kShortestPause, kPausePerWork * (end - begin));
}

}  // namespace penstock::worker
