// Bytes that other processes on this machine can read without copying them.
//
// They are in a segment: an anonymous file (memfd_create) that only its owner can write. Another process opens it as
// /proc/PID/fd/FD, if it has the same user and the same namespace of process ids. The memory is freed with its last
// user, however that ends.
//
// Writing to memory for the first time takes longer than copying the bytes. So an owner uses a segment for one value
// after the other, and readers keep it mapped. This is safe because each reader holds a shared lock (flock) on the
// segment. The owner changes the segment's use number, which invalidates the name of the old value, and then takes the
// exclusive lock. If that fails, somebody still reads the old value, and the owner takes another segment. A reader that
// locks later sees the new use number. The kernel releases the locks of a process that was killed.
//
// Memory that nobody uses is freed after two seconds.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "penstock/detail/codec/payload.hpp"

namespace penstock::proto_values {

// Identifies the processes that can read each other's shared bytes: those with the same boot and the same namespace of
// process ids.
const std::string& this_machine();

// Returns a globally unique name that nobody can guess.
std::string unique_name();

// A view of bytes, and the object that keeps them alive.
struct Bytes {
  std::string_view view;
  std::shared_ptr<const void> owner;
};

class Segment;
struct Sharing;

// Where other processes find shared bytes.
struct Location {
  std::uint32_t process = 0;     // its id
  std::uint32_t descriptor = 0;  // in that process
  std::string name;              // globally unique, because process ids and descriptors are reused
};

// A value in a segment of this process.
class SharedBytes final : public detail::SharedMemory, public std::enable_shared_from_this<SharedBytes> {
 public:
  // Bytes that the caller writes before other processes learn their name. Byte `aligned` is at a multiple of 64.
  // Returns RESOURCE_EXHAUSTED without enough memory, or if kMostShared or a third of the process's descriptors are in
  // use for shared bytes.
  static absl::StatusOr<std::shared_ptr<SharedBytes>> reserve(std::size_t size, std::size_t aligned = 0);
  // Copies `bytes`.
  static absl::StatusOr<std::shared_ptr<const SharedBytes>> make(std::string_view bytes);
  ~SharedBytes() override;  // other processes that read the bytes can go on
  SharedBytes(const SharedBytes&) = delete;
  SharedBytes& operator=(const SharedBytes&) = delete;

  char* begin() override { return begin_; }
  std::size_t size() const override { return size_; }
  bool prepend(std::string_view bytes) override;
  bool is_sent() const override { return prepended_; }
  Location location() const;
  // Returns the bytes, which keep this object alive.
  Bytes bytes() const { return {{begin_, size_}, shared_from_this()}; }

 private:
  SharedBytes(std::unique_ptr<Segment> segment, std::size_t size, std::size_t aligned);

  Sharing* const sharing_;  // of the process that made it
  std::unique_ptr<Segment> segment_;
  char* begin_;
  std::size_t size_;
  std::atomic<bool> prepended_{false};
};

// Lets encoders put large values into shared memory. See penstock/detail/codec/payload.hpp.
void share_large_values();

// Returns shared bytes of another process or of this one. Returns NOT_FOUND if they do not exist. While more than kMostShared values or a third of the
// process's descriptors are in use, the bytes are a copy.
absl::StatusOr<Bytes> read_shared(const Location& location, std::size_t size);

// The maximum number of shared values that a process owns, and of those that it reads. The kernel limits the number of
// mappings (vm.max_map_count, usually 65,530).
inline constexpr std::size_t kMostShared = 16'384;

// The limits for memory that is kept although nobody uses it.
struct IdleLimits {
  std::size_t bytes =
      std::size_t{256} << 20;  // of segments, and of mappings; at most an eighth of the machine's memory
  std::size_t segments = 128;
  std::size_t mappings = 128;  // of other processes' segments
};
void limit_idle_memory(const IdleLimits& limits);
// Frees idle segments until at most `bytes` are left.
void trim_idle_segments(std::size_t bytes);

struct SharedUsage {
  std::size_t segments = 0;    // in use
  std::size_t bytes = 0;       // of these
  std::size_t idle = 0;        // segments
  std::size_t idle_bytes = 0;  // of these
  std::size_t mappings = 0;    // of other processes' segments, including idle ones
};
SharedUsage shared_usage();

}  // namespace penstock::proto_values
