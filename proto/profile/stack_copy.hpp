// Holds one sample of a profile: the registers and the stack of a thread at one moment. A signal handler cannot safely
// find the calls on a stack. So the Sampler (sampler.hpp) only copies it, and the Unwinder (unwinder.hpp) finds the
// calls later.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace penstock::proto_profile {

// The struct has no initialisers, so the pages of `bytes` that no stack has reached take no memory.
struct StackCopy {
  static constexpr std::size_t kMostBytes = std::size_t{256} << 10;
  // Registers have the numbers of DWARF.
#if defined(__aarch64__)
  static constexpr unsigned kRegisters = 32;
  static constexpr unsigned kStackPointer = 31;
  static constexpr unsigned kFramePointer = 29;
#else
  static constexpr unsigned kRegisters = 17;
  static constexpr unsigned kStackPointer = 7;
  static constexpr unsigned kFramePointer = 6;
#endif

  std::uint64_t pc;  // the program counter
  std::array<std::uint64_t, kRegisters> registers;
  bool waits;            // the thread was blocked, so only `pc` and the stack pointer are known
  std::uintptr_t begin;  // the address in the stack from which bytes[0] was copied
  std::size_t size;      // the number of valid bytes
  std::array<char, kMostBytes> bytes;
};

}  // namespace penstock::proto_profile
