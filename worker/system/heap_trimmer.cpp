#include "worker/system/heap_trimmer.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>

#include "worker/system/process_stat.hpp"

namespace penstock::worker {
namespace {

// The wall time would also count other processes, and a busy machine needs the trimming most.
std::chrono::nanoseconds time_of_thread() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

void HeapTrimmer::check() {
  constexpr std::chrono::nanoseconds kShortestPause = std::chrono::milliseconds(50);
  constexpr int kPausePerWork = 10;  // so that a large heap which is really in use costs little time
  if (memory_limit_ == 0) return;
  const TimePoint now = std::chrono::steady_clock::now();
  TimePoint next = next_check_;
  if (now < next || !next_check_.compare_exchange_strong(next, TimePoint::max())) return;
  const std::chrono::nanoseconds begin = time_of_thread();
  if (resident_bytes(getpid()) > memory_limit_ / 2) malloc_trim(0);
  next_check_ = now + std::max(kShortestPause, kPausePerWork * (time_of_thread() - begin));
}

}  // namespace penstock::worker
