// The bytes of a task of keyed_process(). Both sides are the same build.
//
//   input   a RoundHead, a text with all keys, and the elements of these keys in the order of their calls
//   output  for each key: its script and its state as texts, and a KeyTail; then a RoundCosts
//
// A key is its encoding and its state as texts, a KeyHead, and the times of its due timers. An element is the position of its key in
// 4 bytes, an ElementHead and a text. The worker groups the elements, which spares the client a cache miss for each.
//
// A script has the kind of each KeyEffect, and its time or text if it has one. The effects of
// a call end with kReturn or kThrow. A key without a state has an empty text.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

struct RoundHead {
  EventNanos until;            // the timers up to this time fire after the last element
  std::int64_t expire_after;   // 0: never
  std::uint64_t script_bytes;  // a script ends early once it exceeds so many bytes for its key and for each element
};

struct KeyHead {
  std::int64_t used;
  std::uint64_t later_timers;
  std::uint64_t due_timers;
};

struct ElementHead {
  EventNanos time;
  EventNanos until;
};

struct KeyTail {
  std::uint32_t calls_before_state;  // these calls had an earlier state of the key, which was forgotten
  std::uint32_t more_timers;         // the key has never had more additional timers
};

struct RoundCosts {
  std::int64_t calls;
  std::int64_t call_nanos;
  std::int64_t state_nanos;  // to decode and encode large states
  std::int64_t state_bytes;  // of these
};

// Replaces the kind of a timer that the same script cancels before it fires. The client need not set it.
inline constexpr char kCancelledTimer = 'x';

// Throws Unavailable if the bytes end too early. KeyedBatchWriter writes the texts.
class RoundReader {
 public:
  explicit RoundReader(std::string_view bytes = {}) : bytes_(bytes) {}

  const char* data() const { return bytes_.data(); }
  bool empty() const { return bytes_.empty(); }
  template <class Plain>
  Plain plain() {
    Plain value{};
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
    return value;
  }
  std::string_view text() { return take(plain<std::uint32_t>()); }

 private:
  std::string_view take(std::size_t size) {
    if (size > bytes_.size()) throw Unavailable("a task of keyed_process() is incomplete");
    return std::exchange(bytes_, bytes_.substr(size)).substr(0, size);
  }

  std::string_view bytes_;
};

}  // namespace penstock::detail
