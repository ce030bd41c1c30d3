// Carries the stack of a crash from a dying worker process to its supervisor, which puts it into the task's error.
// crash_handler.hpp writes the record, and crash_text.hpp reads it. It lies in the black box, the shared memory that
// survives the process. It has only addresses, because a crashed process cannot be trusted to look up symbols.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace penstock::worker {

// A text in a fixed buffer. The reader must not trust the size, because the crashed process may have overwritten it.
template <std::size_t kCapacity>
struct FixedText {
  std::uint32_t size;
  std::array<char, kCapacity> bytes;

  void assign(std::string_view text) { size = static_cast<std::uint32_t>(text.copy(bytes.data(), kCapacity)); }
  std::string_view view() const { return {bytes.data(), std::min<std::size_t>(size, kCapacity)}; }
};

// The plain data of one crash. The signal handler of the first crashing thread writes it. A new record has only zeros.
struct CrashRecord {
  static constexpr std::size_t kMaxFrames = 64;
  static constexpr std::size_t kMaxModules = 16;
  static constexpr std::uint32_t kNoModule = kMaxModules;

  enum class Cause : std::uint32_t { kUnknown, kNullPointer, kStackOverflow };
  // The program or a shared library. A Frame has its index in `modules`, or kNoModule.
  struct Module {
    FixedText<64> build_id;
    FixedText<1024> path;
  };
  struct Frame {
    std::uint64_t address;  // within the instruction, relative to the module
    std::uint32_t module;
    std::uint32_t calls;  // more than 1 in a recursion
  };

  std::int32_t signal;
  Cause cause;
  std::uint32_t thread;  // 1 + its slot in the black box; 0 if it is not a thread for tasks. Also set by record_exit().
  FixedText<128> function;
  std::uint32_t frame_count;
  std::uint32_t module_count;
  std::array<Frame, kMaxFrames> frames;  // the innermost first
  std::array<Module, kMaxModules> modules;
};

}  // namespace penstock::worker
