// Waits for another process or thread.
#pragma once

#include <chrono>
#include <thread>

#include "tests/support/deadline.hpp"

namespace penstock {

// Returns false if done() was not true within kDeadline.
template <class Done>
bool becomes_true(Done done) {
  const auto end = std::chrono::steady_clock::now() + kDeadline;
  while (!done()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

}  // namespace penstock
