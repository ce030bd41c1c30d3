// The basic types for times and ids in the scheduler. They are here because the Core and the monitor, which keeps the
// figures for the dashboard, both need them, and the monitor must not depend on the Core.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "proto/failure.hpp"

namespace penstock::scheduler {

// The driver passes this monotonic time in. The core and the monitor never read a clock.
using TimePoint = std::chrono::time_point<std::chrono::steady_clock, std::chrono::nanoseconds>;
using Duration = std::chrono::nanoseconds;

// Converts nanoseconds from another process. It limits them, so that the sum of a few results cannot overflow.
inline Duration duration_of(std::uint64_t ns) {
  return Duration{static_cast<std::int64_t>(std::min<std::uint64_t>(ns, INT64_MAX / 4))};
}

// The driver assigns these ids, one for each session. They are never reused.
enum class ClientId : std::uint64_t {};
enum class WorkerId : std::uint64_t {};

// Identifies a plan, which says what its tasks run. Equal plans of several clients have the same id.
enum class PlanId : std::uint64_t {};

using proto_failure::Failure;
using proto_failure::FailureKind;

}  // namespace penstock::scheduler
