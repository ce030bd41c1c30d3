// Starts the threads on which a worker's executor runs tasks, and halts them when the process exits (process_end.hpp).
// std::thread is not enough for that. Tasks need as much stack as on a main thread, a task may call exit(), and no task
// may run while exit() destroys the static objects that it uses.
#pragma once

#include <chrono>
#include <functional>

namespace penstock::worker {

// Starts a detached thread that calls run(), destroys its thread_local objects, and then calls ended(). Its stack is as
// large as that of a main thread may become, and at least 8 MiB. Throws std::system_error if it cannot start.
void start_task_thread(std::function<void()> run, std::function<void()> ended);

// Notes whether the calling thread runs a task. Call it only in run().
void note_in_task(bool is_in_task);

// Sets a function that is called if a task calls exit(), before the destructors of static objects.
void on_exit_in_task(void (*handler)());

// Makes sure that no task runs while static objects are destroyed. Call it only before the process exits.
//
// Threads that run a task are halted at once: they sleep wherever they are, and keep their locks. The other threads
// have until the deadline to end, and are then halted too. The calling thread continues.
enum class Halted {
  kNone,    // all threads have ended
  kSome,    // no thread runs any more
  kFailed,  // a thread still runs, for example because its task blocks signals
};
Halted halt_task_threads(std::chrono::steady_clock::time_point deadline);

}  // namespace penstock::worker
