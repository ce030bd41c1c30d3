// Encoded values that are copied once. A large array or string in a value is not appended to the encoded bytes: its
// position is noted, and the whole value is then written straight into memory that other processes can read.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

// Memory for one value that other processes of this machine can read.
class SharedMemory {
 public:
  virtual ~SharedMemory() = default;
  virtual char* begin() = 0;
  virtual std::size_t size() const = 0;
  // Adds bytes before the first one, once. Returns false if that was done already, or if there is no room.
  virtual bool prepend(std::string_view bytes) = 0;
  // Whether prepend() was called, so that other processes may read the bytes.
  virtual bool is_sent() const = 0;
};
using SharedMemoryPtr = std::shared_ptr<SharedMemory>;

// The part of an encoded value that comes before its array. Longer ones cannot be prepended.
inline constexpr std::size_t kMostBeforeArray = 960;

// Allocates memory for a value. Byte `aligned` of it is at a multiple of 64. Returns null if the value is too small for
// that, or without memory. Set by the client library; null in programs that have only local streams.
using SharedAllocator = SharedMemoryPtr (*)(std::size_t size, std::size_t aligned);
PENSTOCK_EXPORT void set_shared_allocator(SharedAllocator allocator);
PENSTOCK_EXPORT SharedMemoryPtr allocate_shared(std::size_t size, std::size_t aligned = 0);

// Throws the Error of Array::writable().
[[noreturn]] PENSTOCK_EXPORT void refuse_writing();

// An encoded value: in a string, or in shared memory if it is large.
class PENSTOCK_EXPORT Payload {
 public:
  Payload() = default;
  Payload(std::string bytes) : bytes_(std::move(bytes)) {}  // NOLINT: implicit by design
  explicit Payload(SharedMemoryPtr memory) : memory_(std::move(memory)) {}

  std::string_view view() const { return memory_ ? std::string_view(memory_->begin(), memory_->size()) : bytes_; }
  std::size_t size() const { return view().size(); }
  // Returns null if the value is in a string.
  const SharedMemoryPtr& memory() const { return memory_; }
  // Returns the bytes. Copies them if they are in shared memory.
  std::string take();

 private:
  std::string bytes_;
  SharedMemoryPtr memory_;
};

// The large arrays of a value that is being encoded. They must stay unchanged until join() has copied them.
class PENSTOCK_EXPORT LargeRuns {
 public:
  // Smaller ones are appended to the encoded bytes.
  static constexpr std::size_t kLeast = std::size_t{32} << 10;

  // While it exists, encoders on this thread note the large arrays that they would append to `out`.
  class PENSTOCK_EXPORT Noting {
   public:
    Noting(LargeRuns& runs, std::string& out) : before_(current()) { current() = {&runs, &out}; }
    // Stops noting, for values that exist only during encoding.
    Noting() : before_(current()) { current() = {}; }
    ~Noting() { current() = before_; }
    Noting(const Noting&) = delete;
    Noting& operator=(const Noting&) = delete;

   private:
    friend class LargeRuns;
    struct Target {
      LargeRuns* runs = nullptr;
      std::string* out = nullptr;
    };
    static Target& current();
    const Target before_;
  };

  // Notes an array that would be appended to `out`. Returns false if the encoder must append it. `memory` contains the
  // array if it was made with allocate_shared().
  static bool note(std::string_view array, const std::string& out, SharedMemoryPtr memory = nullptr);

  bool empty() const { return runs_.empty(); }
  // Combines `bytes` with the arrays that were noted. Allocates no shared memory for `unshared` bytes or fewer.
  Payload join(std::string bytes, std::size_t unshared = 0);

 private:
  struct Run {
    std::size_t at;  // the position in the other bytes before which it belongs
    std::string_view bytes;
    SharedMemoryPtr memory;
  };
  std::vector<Run> runs_;
};

}  // namespace penstock::detail
