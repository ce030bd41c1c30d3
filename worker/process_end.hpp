// A worker process runs the user's code, so its end needs care. Tasks must not run while exit() destroys static
// objects, a destructor may hang, and no process may stay behind when the supervisor dies. These functions end the
// process in good order and within a time limit, or at once if its supervisor is gone.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <memory>

#include "worker/system/black_box.hpp"

namespace penstock::worker {

// The time for all destructors and atexit() functions of a worker process.
inline constexpr std::chrono::seconds kExitTimeout{5};

// Starts a thread that enforces kExitTimeout, also if a task calls exit(). Call it once, before the functions below.
//
// If the supervisor dies, the thread kills this process and those that its tasks have started. A supervisor whose
// program has given up root may not send signals to this process. It then writes its orders to stop or die into the
// black box, their shared memory, and the thread obeys them. `supervisor` can be 0, and `black_box` can be null.
void guard_process(pid_t supervisor, std::shared_ptr<BlackBox> black_box);

// Starts the time limit, and tells the supervisor that the process exits by its own decision.
void announce_exit(int code);

// Runs the destructors of thread_local and static objects and the atexit() functions, and exits. The worker must have
// stopped. Tasks that still run are halted first.
[[noreturn]] void exit_in_order(int code);

}  // namespace penstock::worker
