// Waits for another process or thread.
#pragma once

#include <chrono>
#include <thread>

namespace penstock {

// Returns false if done() was not true within a minute.
template <class Done>
bool becomes_true(Done done) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!done()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

}  // namespace penstock
