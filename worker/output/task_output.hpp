// Collects the text that the task on one thread prints, which standard_streams.hpp passes in. All lines go into the
// OutputQueue for the task's client (its account), if that client wants them. The last lines are kept for the error, in
// case the task fails. They are also copied to the black box, the shared memory that the supervisor reads after a
// crash.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/detail/mutex.hpp"
#include "worker/core/types.hpp"
#include "worker/output/output_queue.hpp"
#include "worker/supervisor/line_tail.hpp"

namespace penstock::worker {

class BlackBox;

// The output of the tasks of one thread. It is current() on that thread from begin() to end(). Only last_lines() may be
// called by other threads.
class TaskOutput {
 public:
  TaskOutput();

  // Returns the output of the task that the calling thread runs, or null.
  static TaskOutput* current() { return current_; }

  // The calling thread begins a task. `black_box` can be null. `session` is that of the queue when the task arrived.
  void begin(OutputQueue& queue, std::uint64_t session, Account account, BlackBox* black_box, std::uint32_t thread);
  // Ends the task, and returns its last lines as finish() does.
  std::string end() {
    current_ = nullptr;
    return finish();
  }

  void write(std::string_view bytes);
  // A function has returned. Returns its last lines, and forgets them, because a batch may call the function again.
  std::string finish() { return has_text_ ? take_lines() : std::string(); }
  std::string last_lines() const;

 private:
  std::string take_lines();

  static inline constinit thread_local TaskOutput* current_ = nullptr;

  OutputQueue* queue_ = nullptr;
  std::uint64_t session_ = 0;
  Account account_;
  BlackBox* black_box_ = nullptr;
  std::uint32_t thread_ = 0;
  // Something was printed since the last finish(). Without that, finish() needs no lock.
  bool has_text_ = false;
  mutable detail::Mutex mutex_;
  // It splits the text into lines, passes each of them to the queue, and keeps the last ones.
  LineTail tail_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::worker
