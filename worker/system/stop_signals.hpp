// Lets a thread wait for SIGTERM and SIGINT.
#pragma once

#include <chrono>

namespace penstock::worker {

// Returns a descriptor that becomes readable once for each of these signals. From the first call on, they no longer end
// the process. Child processes are not affected, even if they only fork. The descriptor is never closed.
int stop_signal_fd();

// Returns whether such a signal has ever arrived since the first call of stop_signal_fd().
bool has_got_stop_signal();

// Takes one signal. Returns false if none arrived within the timeout. A negative timeout means unlimited.
bool wait_for_stop_signal(std::chrono::milliseconds timeout);

}  // namespace penstock::worker
