// Measures work in a way that does not count the time in which other threads and processes run.
#pragma once

#include <chrono>
#include <ctime>

namespace penstock::detail {

// Returns the CPU time that the calling thread has used. This costs a system call.
inline std::chrono::nanoseconds cpu_time_of_thread() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace penstock::detail
