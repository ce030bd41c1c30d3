// Reads which task or node another thread runs, so that the profiler can assign its samples to a stream. All reads go
// through /proc/self/mem, because that thread may end at any moment.
#include "proto/profile/thread_work.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/outlet_meter.hpp"

namespace penstock::proto_profile {

TaskWork& task_work() {
  static constinit thread_local TaskWork work;
  return work;
}

OwnMemory::OwnMemory() : file_(open("/proc/self/mem", O_RDONLY | O_CLOEXEC)) {}

OwnMemory::~OwnMemory() {
  if (is_open()) close(file_);
}

std::size_t OwnMemory::read(std::uintptr_t address, void* to, std::size_t size) const {
  const long count = syscall(SYS_pread64, file_, to, size, address);  // pread() would be a cancellation point
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

std::uintptr_t anchor_of(pid_t thread) {
  std::uintptr_t head = 0;
  std::size_t size = 0;
  return syscall(SYS_get_robust_list, thread, &head, &size) == 0 ? head : 0;
}

WorkOffsets WorkOffsets::of_this_thread() {
  const std::uintptr_t anchor = anchor_of(detail::kernel_thread_id());
  return {reinterpret_cast<std::uintptr_t>(&task_work()) - anchor,
          reinterpret_cast<std::uintptr_t>(&detail::InWatchedGraph::current) - anchor};
}

ThreadWork WorkOffsets::read(const OwnMemory& memory, std::uintptr_t anchor) const {
  ThreadWork work;
  memory.read(anchor + task, &work.task, sizeof(work.task));
  // A worker's thread is identified by its task. For any other thread, read which graph it runs.
  if (work.task.worker != nullptr) return work;
  memory.read(anchor + meter, static_cast<void*>(&work.meter), sizeof(work.meter));
  return work;
}

}  // namespace penstock::proto_profile
