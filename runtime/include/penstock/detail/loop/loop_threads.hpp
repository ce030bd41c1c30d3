// Helps a call that blocks, such as emit() or drain(), to wait for an event loop without a deadlock. The caller must
// know whether its wait stops a loop on its own thread, and whether another thread runs the awaited loop or the caller
// must run it. runtime/graph/waiter.cpp, run() and persist() ask here, and runtime/loop/loop.cpp has the answers.
#pragma once

#include "penstock/loop.hpp"

namespace penstock::detail {

// Returns the loop that this thread runs, and that is blocked while the thread waits, or null if there is none. Unlike
// Loop::current(), it also works in coroutines of a LoopThread.
Loop* blocked_loop();

// Whether the loop has no thread and runs inside the calls that wait for it, like a VirtualLoop.
bool runs_in_calls(Loop& loop);
// Whether Penstock has started a thread for the loop, so that it certainly runs.
bool has_own_thread(const Loop& loop);

}  // namespace penstock::detail
