// Worker: runs tasks for a scheduler, on threads of this program.
//
// A worker runs the tasks that are compiled into this program, and those of libraries that were loaded with dlopen
// before start(). Large results stay in the worker as stored values. Clients and other workers read them at a separate
// port, which requires a certificate of the cluster or its token.
//
// If a task could crash, use the program penstock-worker instead, so that the crash does not affect your program. Do so
// too for parallel tasks that are not thread-safe: a Worker cannot start processes, so all tasks share this one.
//
// Errors: the constructor throws Error for invalid options and for an unusable access file. wait() returns the reason why a worker ended, for example
// because the scheduler refused it.
//
// Thread safety: all functions are thread-safe, except the constructor and the destructor. Tasks run on the worker's
// own threads. A thread cannot be killed: if a function is still running when stop() gives up, it continues, and its
// result is dropped. The program must not unload code that such a function uses. To exit without waiting for it, call
// _exit().
//
// Example:
//
//   penstock::Worker worker({.scheduler = "10.0.0.5:8786", .threads = 4});
//   worker.start();
//   worker.wait();   // until another thread stops the worker, or the scheduler refuses it
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "penstock/interval.hpp"
#include "penstock/size.hpp"

namespace penstock {

namespace worker {
struct WorkerParts;
}

// Options of a Worker.
struct WorkerOptions {
  // The address of the scheduler, as host:port. Default: "127.0.0.1:8786". The address in an access file replaces this
  // default, but not "localhost:8786".
  std::string scheduler = "127.0.0.1:8786";
  // The name of the worker, unique in the cluster. Default: made of the host name, the process id and random letters.
  std::string name;
  // The number of tasks that run at the same time, at most 1024. 0 means one for each CPU that this process may use.
  // The tasks share this process, so with more than 1 their functions must be thread-safe. Default: 1.
  Size threads = 1;
  // The memory limit of this process in bytes, which the scheduler gets to know. Default: 0, which means unlimited.
  Size memory_limit = 0;
  // The resources that tasks can request with TaskOptions::resources, such as "gpu=1, memory=4GiB", or "gpu=[0,1]" for named units. With a
  // memory_limit, memory has that value unless you set it here. The constructor throws Error if the text is invalid.
  // Default: none.
  std::string resources;
  // Workers with the same resource_group share their resources. Default: this worker does not share them.
  std::string resource_group = {};
  // The memory for stored values, in bytes. 0 means that the worker stores none and always sends results in full.
  // Default: half of memory_limit or, without one, half of the memory that the machine and its control groups allow.
  std::optional<Size> max_value_bytes{};
  // The secret of the scheduler. Default: the environment variable PENSTOCK_TOKEN.
  std::string token;
  // Whether a supervisor reports to the scheduler if this process dies. Default: false.
  bool supervised = false;
  // The worker ends if it cannot reach its scheduler for this long, at the start or later. Default: 0, which means
  // unlimited.
  Interval reconnect_timeout = {};
  // The scheduler retires the worker after this time without tasks and stored values. Default: 0, which means never.
  Interval leave_when_idle = {};
  // The path of an access file such as worker.json, for TLS. It is read again at each reconnect. Default: the
  // environment variable PENSTOCK_ACCESS, unless `token` is set.
  std::string access = {};
};

// The reason why a worker ended.
struct WorkerEnd {
  enum class Reason {
    kStopped,    // stop() or leave() was called
    kRetired,    // a client retired the worker, or it was idle for WorkerOptions::leave_when_idle
    kStuck,      // tasks did not stop in time and still occupy threads: one of a supervised worker, or all
    kRefused,    // the scheduler refused the worker, for example because its name is taken
    kAbandoned,  // the worker could not reach the scheduler within WorkerOptions::reconnect_timeout
  } reason = Reason::kStopped;
  // An explanation, if the worker was refused or abandoned.
  std::string text;
};

// Runs tasks for a scheduler, on threads of this program. Thread-safe, except for construction and destruction.
class Worker {
 public:
  // Throws Error for invalid options. Does not connect yet: call start().
  explicit Worker(WorkerOptions options);
  // For the library: a worker next to a scheduler in one process, and worker processes.
  Worker(WorkerOptions options, worker::WorkerParts parts);
  // Calls stop() with a grace period of 2 s.
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  // Starts to connect and returns at once. If the scheduler does not run yet, the worker waits for it.
  void start();

  // Leaves the cluster: returns waiting tasks to the scheduler, finishes the running ones and disconnects. Does not
  // block.
  void leave();

  // Calls leave() and waits up to `grace` for running tasks. Returns whether all of them have ended. Default: 2 s.
  bool stop(Interval grace = std::chrono::seconds(2));

  // Blocks until the worker has ended, and returns the reason.
  WorkerEnd wait();
  // Blocks up to `timeout`. Returns the reason, or nothing if the worker has not ended.
  std::optional<WorkerEnd> wait_for(Interval timeout);

  // The name of the worker in the cluster.
  const std::string& name() const;
  // The number of tasks that run at the same time.
  unsigned threads() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace penstock
