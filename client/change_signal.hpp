// Lets threads wait until the client has less to do, or more workers.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <optional>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/task_host.hpp"

namespace penstock::client {

// Thread-safe.
class ChangeSignal {
 public:
  // Blocks until ready() returns true, and returns its last result: false after the deadline, or if the task on this
  // thread is asked to stop. ready() must not wait for a thread that calls notify().
  template <class Ready>
  bool wait(std::optional<std::chrono::steady_clock::time_point> deadline, Ready ready) {
    if (ready()) return true;
    struct Waiter {
      explicit Waiter(std::atomic<int>& of) : waiters(of) { ++waiters; }
      ~Waiter() { --waiters; }
      std::atomic<int>& waiters;
    } const waiter(waiters_);
    return detail::wait_in_task(mutex_, changed_, deadline, ready);
  }

  // Something has changed that ready() looks at. Costs nothing while no thread waits.
  void notify() {
    if (waiters_ == 0) return;
    const detail::MutexLock lock(mutex_);
    changed_.notify_all();
  }

 private:
  std::atomic<int> waiters_{0};
  detail::Mutex mutex_;
  std::condition_variable changed_;
};

}  // namespace penstock::client
