// Blocks tasks until the test lets them end. Unlike a sleep, this also works if a busy machine delays the test.
#pragma once

#include <chrono>
#include <filesystem>
#include <fstream>
#include <penstock/this_task.hpp>
#include <string>
#include <thread>

#include "tests/client/becomes_true.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock {

class Door {
 public:
  // A task gets this value, and waits with it.
  std::string name() const { return (folder_ / "open").string(); }
  void open() const { folder_.write("open", ""); }
  // Waits until a task has called wait_at(). Returns false after kDeadline.
  bool is_reached() const {
    return becomes_true([&] { return std::filesystem::exists(name() + ".reached"); });
  }

 private:
  const TempFolder folder_;
};

// Returns false if the door did not open within kDeadline.
inline bool wait_at(const std::string& door) {
  std::ofstream(door + ".reached").close();
  if (std::filesystem::exists(door + ".stuck")) return false;
  if (becomes_true([&] { return std::filesystem::exists(door); })) return true;
  std::ofstream(door + ".stuck").close();  // so that later tasks do not wait too
  return false;
}

// Returns x when the door opens, or -1 after kDeadline.
inline int when_open(int x, const std::string& door) { return wait_at(door) ? x : -1; }

// Returns x when the task is asked to stop.
inline int until_stopped(int x) {
  const auto stop = this_task::stop_token();
  while (!stop.stop_requested()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  return x;
}

}  // namespace penstock
