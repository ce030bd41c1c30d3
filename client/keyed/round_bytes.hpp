// Defines the format in which a distributed keyed_process() sends keys to a worker, and gets back what their calls have
// done. The *effect log* of a key lists the results, timers and errors of these calls. A *round* is a group of tasks
// that run together (penstock/detail/keyed_rounds.hpp). round_tasks.cpp is the client's side, and key_calls.cpp the
// worker's. The bytes are never stored, and both sides are the same build. A *text* is a length in 4 bytes, followed by
// so many bytes.
//
//   input   a RoundHead, a text with all keys, and the elements of these keys in the order of their calls
//   output  the worker's name as a text; for each key, its effect log and its state as texts, and a KeyTail; and then
//           a RoundCosts
//
// A key consists of its encoding and its state as texts, a KeyHead, and the times of its due timers. An element
// consists of the position of its key in 4 bytes, an ElementHead and a text. The worker groups the elements by key,
// which spares the client a cache miss for each.
//
// An effect log has the kind of each KeyEffect, and its time or text if it has one. The effects of a call end with
// kReturn or kThrow. A key without a state has an empty text instead of one.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/graph/stamp.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// The input of each task of a round begins with these settings.
struct RoundHead {
  EventNanos until;           // The timers up to this time fire after the last element.
  std::int64_t expire_after;  // A key expires after so many idle nanoseconds. 0 means that keys never expire.
  // An effect log ends early once it exceeds this allowance, which it gets for its key and for each element.
  std::uint64_t effect_log_bytes;
};

// These facts follow the state of a key in the input.
struct KeyHead {
  std::int64_t used;           // The key had its last call at this time, on the clock of KeyExpiry.
  std::uint64_t later_timers;  // So many timers are not due in this batch, and stay in the client.
  std::uint64_t due_timers;
};

// These times precede each element in the input. `time` is its event time, and the timers up to `until` fire before its
// call. In a node without timers, `until` is the time of its arrival, which decides whether its key has expired.
struct ElementHead {
  EventNanos time;
  EventNanos until;
};

// These facts follow the last state of a key in the output.
struct KeyTail {
  std::uint32_t calls_before_state;  // So many calls had an earlier state of the key, which was forgotten.
  std::uint32_t more_timers;         // The key's number of timers has never grown by more than this.
};

// The output ends with the worker's measurements, from which the client sizes tasks and warns of slow states.
struct RoundCosts {
  std::int64_t calls;
  std::int64_t call_nanos;
  std::int64_t state_nanos;  // The worker has taken this long to decode and encode large states.
  std::int64_t state_bytes;  // The large states had so many bytes.
};

// This byte replaces the kind of a timer that the same effect log cancels before it fires. The client need not set such
// a timer.
inline constexpr char kCancelledTimer = 'x';

// Reads plain structs and texts from bytes that it does not own. KeyedBatchWriter writes such texts. The reader never
// reads past the end, and throws Unavailable instead.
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
