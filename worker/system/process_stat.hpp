// The memory and CPU time that a process uses.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>

namespace penstock::worker {

// Returns the resident memory in bytes, or 0 if there is no such process. Does not count shared memory, because other
// processes may use it too, or mapped files, because the system takes their pages back when it needs them.
std::uint64_t resident_bytes(pid_t pid);

// Whether a debugger is attached to the process.
bool is_traced(pid_t pid);

// Returns the memory of the machine, or the limit of the container if that is smaller.
std::uint64_t machine_bytes();

// Returns the default limit for stored results: half of the memory limit. Without a limit, it is half of the worker's
// share of the machine's memory if `workers` are started together.
std::uint64_t default_value_bytes(std::uint64_t memory_limit, unsigned workers);

// Measures how many CPU cores this process has used since the last call, or since the constructor.
class CpuMeter {
 public:
  CpuMeter();
  double sample();

 private:
  std::chrono::steady_clock::time_point at_;
  std::chrono::microseconds used_;
};

}  // namespace penstock::worker
