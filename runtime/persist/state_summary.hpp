// Describes a state file, for the command `penstock state`.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace penstock::detail {

struct StateSummary {
  struct Node {
    std::string name;
    std::string kind;
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;
    std::string position;
    std::string signature;  // one line for each type or setting
  };

  std::uint64_t format = 0;
  std::uint64_t number = 0;  // of the snapshot
  std::chrono::system_clock::time_point taken_at;
  std::uint64_t file_bytes = 0;
  std::vector<Node> nodes;
};

// Reads a temporary copy, so that it neither needs the lock of a running program nor keeps one from starting. Throws
// Error. Do not call it in that program: closing the file would release its lock.
StateSummary summary_of_state_file(const std::string& path);

}  // namespace penstock::detail
