// Ends a worker process: in good order and within a time limit, or at once if its supervisor is gone.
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
// If the supervisor dies, the thread kills this process and those that its tasks have started. It also obeys the orders
// of a supervisor that may not send signals, because its program has given up root. `supervisor` can be 0, and
// `black_box` can be null.
void guard_process(pid_t supervisor, std::shared_ptr<BlackBox> black_box);

// Starts the time limit, and tells the supervisor that the process exits by its own decision.
void announce_exit(int code);

// Runs the destructors of thread_local and static objects and the atexit() functions, and exits. The worker must have
// stopped. Tasks that still run are halted first.
[[noreturn]] void exit_in_order(int code);

}  // namespace penstock::worker
