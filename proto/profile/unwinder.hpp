// Finds the chain of calls in the copy of a stack, with libdw of elfutils. The profiler (recordings.cpp) does this for
// each sample. The unwinder reads the tables that compilers write for exceptions, so programs need no frame pointers.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <vector>

#include "penstock/detail/tasks/module.hpp"
#include "proto/profile/stack_copy.hpp"

namespace penstock::proto_profile {

// One call on a stack. A *module* is the program or a shared library.
struct Frame {
  std::shared_ptr<const detail::LoadedModule> module;  // null if it is unknown
  std::uint64_t address = 0;  // a byte of the instruction that runs or calls, relative to the base of the module
  auto operator<=>(const Frame&) const = default;
};

// Turns copies of this process's stacks into frames. It remembers the modules that it has seen, and is not thread-safe.
class Unwinder {
 public:
  // Returns null without libdw.
  static std::unique_ptr<Unwinder> make();

  virtual ~Unwinder() = default;
  // Returns at least one frame, the innermost first. If a caller cannot be found, the last frame has no module.
  virtual std::vector<Frame> frames_of(const StackCopy& copy) = 0;
};

}  // namespace penstock::proto_profile
