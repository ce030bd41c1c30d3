// Decides how many consecutive elements of a stream travel as one task, a *run*. A task for each quick element would
// cost more than the element's function, but a long run delays its results. For example, a function that takes 100 µs
// gets runs of up to 100 elements. The in-flight limit (in_flight.hpp) uses these rules.
//
// An element leaves at once if fewer runs are in flight than the cluster has threads, or none for tasks below 5 µs.
// Otherwise it joins the open run (gate.hpp). A run leaves when it is full, when that condition holds again, when a
// mark other than a watermark follows, or after 2 ms.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace penstock::client {

// A run should take long enough to make the cost of sending it negligible. Its bytes should fit into a core's cache.
inline constexpr std::chrono::nanoseconds kRunTime = std::chrono::milliseconds(10);
// This run time is for streams whose results may overtake each other. A slow element delays the others of its run.
inline constexpr std::chrono::nanoseconds kShortRunTime = std::chrono::microseconds(200);
// These are the limits on the bytes and on the elements of one run.
inline constexpr std::size_t kRunBytes = std::size_t{512} << 10;
inline constexpr std::size_t kMostInRun = 2048;

// A larger element travels alone, because copying it into a run would cost more than its own task.
inline constexpr std::size_t kLargestInRun = kRunBytes / 4;

// Returns the length of a run, for elements whose function runs for the time `each`, and whose results have this size.
inline std::size_t run_length(std::chrono::nanoseconds each, double bytes, std::chrono::nanoseconds time = kRunTime) {
  if (bytes > static_cast<double>(kLargestInRun)) return 1;
  const auto by_time = static_cast<std::size_t>(time / std::max(each, std::chrono::nanoseconds(1)));
  const auto by_size = static_cast<std::size_t>(static_cast<double>(kRunBytes) / std::max(bytes, 1.0));
  return std::clamp<std::size_t>(std::min(by_time, by_size), 1, kMostInRun);
}

}  // namespace penstock::client
