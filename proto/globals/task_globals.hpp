// The worker's side: gives a task the variables and the surroundings of its client, and checks afterwards what it has done
// with them.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace penstock::proto_globals {

// Lets tasks change the variables and the surroundings of this process, which must serve one client. Without this call, a task
// is refused if the process has other values than its client. `refuse` is as in on_trap().
void serve_one_client(bool has_one_thread, std::function<void(std::string refusal)> refuse);

// The globals of one plan. Thread-safe.
class TaskGlobals {
 public:
  // Takes a serialised v1::Globals. Returns null if the tasks need nothing.
  static std::shared_ptr<TaskGlobals> from(const std::string& bytes, bool returns_nothing);
  virtual ~TaskGlobals() = default;

  // Call these around each run of the plan's functions. They return why the task is refused, or an empty text, and may
  // throw MissingSharedValue. before() waits while other threads run tasks that need other values.
  virtual std::string before() = 0;
  virtual std::string after(bool has_succeeded) = 0;
};

// Call these on a thread for tasks: when its task or batch has ended, and around each wait for other tasks.
void end_task();
void begin_wait();
void end_wait() noexcept;

}  // namespace penstock::proto_globals
