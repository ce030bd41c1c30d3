// When a task crashes its worker process, the user needs to know where. A signal handler therefore writes the stack
// into a CrashRecord in shared memory, which the supervisor turns into the task's error (crash_text.hpp). The process
// then dies of the same signal, with a core dump if these are enabled.
#pragma once

#include <cstdint>

#include "worker/crash/crash_record.hpp"

namespace penstock::worker {

// Installs the signal handlers, which write to this record. Call it once. It leaves alone the signals for which the
// program or a sanitizer has a handler.
void record_crashes(CrashRecord& record);

// Records that the calling thread has called exit(), or that a sanitizer ends the process from this thread.
void record_exit();

// Gives the calling thread a separate stack for signals. While the object exists, the handler knows the number of this
// thread, and can run after the thread's own stack has overflowed.
class CrashStack {
 public:
  explicit CrashStack(std::uint32_t thread);
  ~CrashStack();
  CrashStack(const CrashStack&) = delete;
  CrashStack& operator=(const CrashStack&) = delete;

 private:
  void* memory_ = nullptr;
};

}  // namespace penstock::worker
