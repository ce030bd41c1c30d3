// Finds the calls in the copy of a stack, with libdw. It reads the tables for exceptions, so it needs no frame
// pointers.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <vector>

#include "penstock/detail/tasks/module.hpp"
#include "proto/profile/stack_copy.hpp"

namespace penstock::proto_profile {

struct Frame {
  std::shared_ptr<const detail::LoadedModule> module;  // null if it is unknown
  std::uint64_t address = 0;                           // within the instruction, relative to the module
  auto operator<=>(const Frame&) const = default;
};

// Turns copies of this process's stacks into frames. It remembers the modules that it has seen, and is not thread-safe.
class Unwinder {
 public:
  // Returns null without libdw.
  static std::unique_ptr<Unwinder> make();

  virtual ~Unwinder() = default;
  // Returns at least one frame, the innermost first. If a caller cannot be found, the last frame is unknown.
  virtual std::vector<Frame> frames_of(const StackCopy& copy) = 0;
};

}  // namespace penstock::proto_profile
