// Ends a worker before the time limit of its job: the option --lifetime.
#pragma once

#include "worker/system/settings.hpp"

namespace penstock::worker {

// Starts the lifetime in these settings, if they have one. This process then gets SIGTERM so early that the grace period
// ends with the lifetime. That period shrinks to a tenth of the lifetime if it is longer. Call stop_signal_fd() first.
void begin_lifetime(WorkerSettings& settings);

// Returns whether someone insists on a stop, after this number of signals. That of the lifetime does not count.
bool is_stop_repeated(unsigned signals);

}  // namespace penstock::worker
