#include "worker/system/heap_trimmer.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>

#include "runtime/process/cpu_time.hpp"
#include "worker/system/process_stat.hpp"

namespace penstock::worker {

void HeapTrimmer::check() {
  constexpr std::chrono::nanoseconds kShortestPause = std::chrono::milliseconds(50);
  constexpr int kPausePerWork = 10;  // so that a large heap which is really in use costs little time
  if (memory_limit_ == 0) return;
  const TimePoint now = std::chrono::steady_clock::now();
  TimePoint next = next_check_;
  if (now < next || !next_check_.compare_exchange_strong(next, TimePoint::max())) return;
  // The wall time would also count other processes, and a busy machine needs the trimming most.
  const std::chrono::nanoseconds begin = detail::cpu_time_of_thread();
  if (resident_bytes(getpid()) > memory_limit_ / 2) malloc_trim(0);
  next_check_ = now + std::max(kShortestPause, kPausePerWork * (detail::cpu_time_of_thread() - begin));
}

}  // namespace penstock::worker
