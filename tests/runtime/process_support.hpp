// Shared by the tests that start processes.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <fstream>
#include <string>
#include <thread>

#include "tests/runtime/stream_support.hpp"

namespace penstock::testing {

// Polls until the condition is true. Returns false after the deadline.
template <class Condition>
bool comes_true(Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(1ms);
  }
  return true;
}

// The state letter of a process, such as Z for a zombie, or "" if there is no such process.
inline std::string state_of(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  std::string text;
  if (!std::getline(file, text)) return "";
  return text.substr(text.rfind(')') + 2, 1);
}
inline bool is_gone(pid_t pid) { return state_of(pid).empty(); }
// For grandchildren: another process reaps them, so they may remain zombies.
inline bool is_dead(pid_t pid) { return is_gone(pid) || state_of(pid) == "Z"; }

}  // namespace penstock::testing
