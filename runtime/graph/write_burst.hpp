// Lets the lines that one step of a loop appends to a regular file share a system call.
//
// A file source opens a burst for each turn, gather() for its ready results, and each node for the end of its stream.
// So no line waits for further input. The lines of several sinks for one file keep their order.
#pragma once

#include <chrono>
#include <exception>
#include <vector>

#include "penstock/detail/graph/graph.hpp"

namespace penstock::detail {

class BufferedOutput;

// A scope in which lines wait in the buffers of their files. They are written when the scope ends, or earlier if it
// lasts long. The object lives on the stack of the loop's thread, and never across a suspension. A burst within another
// one of its loop does nothing.
class WriteBurst {
 public:
  // If `loop` is null, no line waits while the burst exists.
  explicit WriteBurst(const Loop* loop);
  ~WriteBurst();  // writes the lines, and reports an error to the graph
  WriteBurst(const WriteBurst&) = delete;
  WriteBurst& operator=(const WriteBurst&) = delete;

  // Writes the lines, and returns the first error, or null. Lines that could not be written stay in their sink.
  std::exception_ptr end();
  // Writes the lines of all bursts of this thread. Returns an error, which its burst still reports.
  static std::exception_ptr write_all();

  // Call it before a line is appended to `file` on `loop`. Returns whether the line may wait.
  static bool takes(BufferedOutput& file, const Loop* loop, bool can_wait);
  static void forget(const BufferedOutput& file);

 private:
  // A file that has lines in its buffer.
  struct Waiting {
    BufferedOutput* file = nullptr;
    Shared<Graph> graph = {};
    Flight flight = {};  // keeps drain() waiting
  };

  bool add(BufferedOutput& file);
  void write(std::vector<Waiting>::iterator position);
  void write();

  const Loop* const loop_;
  WriteBurst* const outer_;
  std::chrono::nanoseconds began_{};
  std::vector<Waiting> waiting_;
  std::exception_ptr error_;
  Waiting failed_;
};

}  // namespace penstock::detail
