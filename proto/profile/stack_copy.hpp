// The registers and the stack of a thread at one moment. The sampler only copies them, and the unwinder finds the calls
// later, outside of the signal handler.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace penstock::proto_profile {

// The struct has no initialisers, so that its unused pages take no memory.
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

  std::uint64_t pc;
  std::array<std::uint64_t, kRegisters> registers;
  bool waits;            // if so, only `pc` and the stack pointer are known
  std::uintptr_t begin;  // the address of the first byte
  std::size_t size;
  std::array<char, kMostBytes> bytes;
};

}  // namespace penstock::proto_profile
