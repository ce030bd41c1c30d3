// The part of a text file that a WriteBurst needs. A *burst* lets the lines of one step of a loop share a system call:
// see runtime/graph/write_burst.hpp.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace penstock::detail {

class NodeBase;

// An output whose lines may wait in a buffer until the end of a burst. The derived class fills the members, and must
// call WriteBurst::forget() in its destructor.
class BufferedOutput {
 public:
  virtual ~BufferedOutput() = default;

 protected:
  std::pair<std::uint64_t, std::uint64_t> identity_;  // the device and the inode of the file, from the first line on
  NodeBase* sink_ = nullptr;                          // gets the errors of lines that have waited; may be null
  std::string waiting_;                               // the lines that were not written yet

 private:
  friend class WriteBurst;

  // Writes the waiting lines. If it throws, they stay in the buffer.
  virtual void write_lines_of_burst() = 0;

  std::chrono::nanoseconds last_line_of_burst_{};
};

}  // namespace penstock::detail
