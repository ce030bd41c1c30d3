// The services of a worker for its tasks: waiting for other tasks without blocking a thread slot, and access to the
// cluster.
#pragma once

#include <condition_variable>
#include <exception>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "penstock/detail/export.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// How tasks reach the scheduler. Each worker has one. It outlives the threads of the worker.
struct TaskCluster {
  std::string worker;                       // the worker's name
  std::string scheduler;                    // host:port
  std::shared_ptr<const void> credentials;  // the worker's proto_access::Credentials
  std::string task_key;                     // shows the scheduler that a client belongs to this worker's tasks
  std::string tenant;                       // of an own process, whose tasks submit tasks for the same tenant
  std::shared_ptr<void> channel;            // an InProcessChannel that is used instead of the address; may be null

  Mutex mutex;
  std::shared_ptr<void> client PENSTOCK_GUARDED_BY(mutex);  // shared by all tasks and created by the first
};

class TaskHost {
 public:
  virtual ~TaskHost() = default;
  // Call it before the current task waits for other tasks, so that another task can run in the meantime. Throws Error
  // if too many tasks wait.
  virtual void begin_wait() = 0;
  // Blocks until the task gets a slot again.
  virtual void end_wait() = 0;
  // See TaskSetup.
  virtual void begin_setup(const std::string& what) = 0;
  virtual void end_setup() = 0;
  virtual TaskCluster& cluster() = 0;
};

// While it exists, the current task prepares something for all tasks of its plan. Then an exception or the death of the
// process is an outage, and the task's timeout pauses. Has no effect outside of tasks or when nested.
class PENSTOCK_EXPORT TaskSetup {
 public:
  // `what` is for messages: "the constructor of per_worker<Model>()".
  explicit TaskSetup(const std::string& what);
  ~TaskSetup();
  TaskSetup(const TaskSetup&) = delete;
  TaskSetup& operator=(const TaskSetup&) = delete;

 private:
  TaskHost* const host_;
  const int exceptions_ = std::uncaught_exceptions();
};

// Marks the current task as waiting for other tasks while it exists. Has no effect outside of tasks or when nested.
class PENSTOCK_EXPORT TaskWait {
 public:
  TaskWait();
  ~TaskWait();
  TaskWait(const TaskWait&) = delete;
  TaskWait& operator=(const TaskWait&) = delete;

 private:
  TaskHost* const host_;
};

// Waits until ready() returns true, until the deadline, or until the current task is asked to stop. Returns the last
// result of ready(). Calls ready() with `mutex` locked. Notify `changed` with `mutex` locked. Throws Error if
// check_cluster() does.
template <class Ready>
bool wait_in_task(Mutex& mutex, std::condition_variable& changed,
                  std::optional<std::chrono::steady_clock::time_point> deadline, Ready ready) {
  {
    const MutexLock lock(mutex);
    if (ready()) return true;
  }
  check_cluster();
  const TaskWait task_wait;
  const std::stop_source* const task = task_context().stop;
  const std::stop_token stop = task != nullptr ? task->get_token() : std::stop_token();
  const std::stop_callback wake(stop, [&] {
    const MutexLock lock(mutex);
    changed.notify_all();
  });
  const auto over = [&] { return ready() || stop.stop_requested(); };
  UniqueLock lock(mutex);
  deadline ? static_cast<void>(changed.wait_until(lock.native(), *deadline, over)) : changed.wait(lock.native(), over);
  return ready();
}

}  // namespace penstock::detail
