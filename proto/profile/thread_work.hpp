// Tells from outside which task or node a thread runs, even if the thread sleeps. The profiler needs that to assign
// each sample to a stream. Threads do not register for this.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>

namespace penstock::proto_profile {

struct TaskWork {
  const void* worker = nullptr;  // identifies the worker of a thread for tasks
  std::uint64_t plan = 0;        // 0 between tasks
};

// Returns the TaskWork of the calling thread. Workers set it.
TaskWork& task_work();

struct ThreadWork {
  TaskWork task;
  const void* meter = nullptr;  // the meter of the node that the thread runs
};

// Reads this process through the kernel, so a bad address is an error and not a crash.
class OwnMemory {
 public:
  OwnMemory();
  ~OwnMemory();
  OwnMemory(const OwnMemory&) = delete;
  OwnMemory& operator=(const OwnMemory&) = delete;

  bool is_open() const { return file_ >= 0; }
  // Returns the number of bytes that it has read. A signal handler may call it.
  std::size_t read(std::uintptr_t address, void* to, std::size_t size) const;

 private:
  const int file_;
};

// Returns the thread's *anchor*, an address in its descriptor, or 0. glibc keeps the descriptor above the thread's
// stack.
std::uintptr_t anchor_of(pid_t thread);

// The distances from a thread's anchor to its thread_local variables. They are the same for all threads, unless
// dlopen() has loaded Penstock.
struct WorkOffsets {
  std::uintptr_t task = 0;
  std::uintptr_t node_run = 0;

  static WorkOffsets of_this_thread();
  // Reads the work of the thread with this anchor. A signal handler may call it.
  ThreadWork read(const OwnMemory& memory, std::uintptr_t anchor) const;
  bool operator==(const WorkOffsets&) const = default;
};

}  // namespace penstock::proto_profile
