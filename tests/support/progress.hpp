// Tells tests/watchdog.py that a long test case does not hang.
#pragma once

#include <chrono>
#include <cstdint>
#include <iostream>

namespace penstock {

// Call it at the beginning of each seed of a simulation, always on the same thread. It prints a line every ten seconds.
inline void report_seed(std::uint64_t seed) {
  static auto last = std::chrono::steady_clock::now();
  const auto now = std::chrono::steady_clock::now();
  if (now - last < std::chrono::seconds(10)) return;
  last = now;
  std::cout << "[ PROGRESS ] seed " << seed << '\n' << std::flush;
}

}  // namespace penstock
