// Lets the lines that one step of a loop appends to a regular file share a system call. Lines for several files are still
// written in the order of appending.
#pragma once

#include <exception>

namespace penstock {
class Loop;
}

namespace penstock::detail {

class TextFile;

// Lives on the stack of the loop's thread.
class WriteBurst {
 public:
  explicit WriteBurst(const Loop* loop);
  ~WriteBurst();  // writes the lines
  WriteBurst(const WriteBurst&) = delete;
  WriteBurst& operator=(const WriteBurst&) = delete;

  // Writes the lines, and returns the first error, or null. Lines that could not be written stay in their sink.
  std::exception_ptr end();

  // Call it before a line is appended to `file` on `loop`. Returns whether the line may wait.
  static bool takes(TextFile& file, const Loop* loop, bool can_wait);
  static void forget(const TextFile& file);

 private:
  void write();

  const Loop* const loop_;
  WriteBurst* const outer_;
  TextFile* waiting_ = nullptr;
  std::exception_ptr error_;
};

}  // namespace penstock::detail
