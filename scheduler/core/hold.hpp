// Decides whether a result may wait for others for at most proto_limits::kLongestHold, so that they share a message to
// their client. With many workers, results arrive one by one, and a message for each of them would limit the rate.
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

// Returns whether the result may wait. `assigned` and `waiting` count the tasks of the result's client.
//
// Workers already collect the results of shorter tasks. Of the longer ones, each thread finishes at most one during the
// hold. So if a task waits for each assigned one, no thread becomes idle because the client learns of a result later.
inline bool may_hold(Duration run, std::size_t result_bytes, std::uint64_t assigned, std::uint64_t waiting) {
  return run >= proto_limits::kLongestHold && result_bytes <= kMostHeldBytes && assigned >= kLeastAssignedToHold &&
         waiting >= assigned;
}

}  // namespace penstock::scheduler
