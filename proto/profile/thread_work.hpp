// Finds out which task or node another thread runs, even if that thread sleeps. The profiler (sampler.hpp) needs that
// to assign each sample to a stream.
//
// Each thread has this information in two thread_local variables, and does not register them anywhere. But in every
// thread, they are at the same distance from an address that the kernel tells, the thread's *anchor*. So the profiler
// measures these distances in one thread, and can then read the variables of all others.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>

namespace penstock::proto_profile {

// The task that a thread of a worker runs.
struct TaskWork {
  const void* worker = nullptr;  // identifies the worker that owns the thread; null in all other threads
  std::uint64_t plan = 0;        // the id of the task's plan; 0 between tasks
};

// Returns the TaskWork of the calling thread. Workers set it.
TaskWork& task_work();

// The task or the node that a thread runs.
struct ThreadWork {
  TaskWork task;
  const void* meter = nullptr;  // the OutletMeter of the node or of its sender; null outside of nodes
};

// Reads the memory of this process through the kernel, so a bad address is an error and not a crash. The thread that
// owns the memory may end at any moment.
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

// Returns the thread's anchor, or 0 if the kernel does not tell it. The anchor is the head of the thread's list of
// robust mutexes. That head is in glibc's descriptor of the thread, which lies above the thread's stack.
std::uintptr_t anchor_of(pid_t thread);

// The distances from a thread's anchor to its thread_local variables. They are the same for all threads, unless
// dlopen() has loaded Penstock.
struct WorkOffsets {
  std::uintptr_t task = 0;   // to task_work()
  std::uintptr_t meter = 0;  // to InWatchedGraph::current, which says whose nodes the thread runs

  static WorkOffsets of_this_thread();
  // Reads the work of the thread with this anchor. A signal handler may call it.
  ThreadWork read(const OwnMemory& memory, std::uintptr_t anchor) const;
  bool operator==(const WorkOffsets&) const = default;
};

}  // namespace penstock::proto_profile
