// With many workers, results reach the scheduler one by one, and a message to the client for each of them would limit
// the rate. So the scheduler may hold a result for up to proto_limits::kLongestHold, and send it together with others.
// The Core asks may_hold() for each result whether that delay is useful and harmless.
#pragma once

#include <cstddef>
#include <cstdint>

#include "proto/limits.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// A larger result is sent at once.
inline constexpr std::size_t kMostHeldBytes = std::size_t{4} << 10;

// With fewer tasks on the workers, another result rarely arrives in time.
inline constexpr std::uint64_t kLeastAssignedToHold = 64;

// Returns whether the result of a task that has run for the time `run` may wait. `assigned` counts its client's tasks
// on workers, and `waiting` those in the scheduler's queues.
//
// The results of tasks that are shorter than the hold do not wait, because workers already collect them. Of the longer
// tasks, each thread finishes at most one during the hold. So if a task waits for each assigned one, no thread becomes
// idle because the client learns of a result later.
inline bool may_hold(Duration run, std::size_t result_bytes, std::uint64_t assigned, std::uint64_t waiting) {
  return run >= proto_limits::kLongestHold && result_bytes <= kMostHeldBytes && assigned >= kLeastAssignedToHold &&
         waiting >= assigned;
}

}  // namespace penstock::scheduler
