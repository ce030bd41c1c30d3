// A file sink would be slow if it made a system call for each line. So the lines of one step of a loop wait in a
// buffer, and are written together. Such a step is a *burst*, and WriteBurst (runtime/graph/write_burst.hpp) writes the
// buffers at its end. This base class gives WriteBurst access to the buffer of a TextFile, which belongs to a higher
// layer.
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

  std::chrono::nanoseconds last_line_of_burst_{};  // when the last line came; lets WriteBurst notice a pause
};

}  // namespace penstock::detail
