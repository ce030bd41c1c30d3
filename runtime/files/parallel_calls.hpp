// Calls that wait for a disk or a server finish sooner together. Calls of fsync() share one flush of the disk, and a
// server is faster with several connections.
#pragma once

#include <chrono>
#include <cstddef>
#include <stop_token>

#include "absl/functional/function_ref.h"

namespace penstock::detail {

// Calls `each` for all indexes below `count`, on at most `most_threads` threads, of which the caller's is one. It uses
// fewer if the process cannot start them. After an exception, it begins no further call, waits for those that run, and
// throws the first exception. The token of `each` asks for a stop then, and also if `stop` does.
void for_each_in_parallel(std::size_t count, std::size_t most_threads, const std::stop_token& stop,
                          absl::FunctionRef<void(std::size_t index, const std::stop_token&)> each);
// Does the same for calls that must not be cut short by the failure of another one.
void for_each_in_parallel(std::size_t count, std::size_t most_threads, absl::FunctionRef<void(std::size_t index)> each);

// Returns after this time, or as soon as a stop is requested.
void pause_for(std::chrono::nanoseconds time, const std::stop_token& stop);

}  // namespace penstock::detail
