// The data that travels with an element besides its value, so that nodes need not know about it. For a Kafka message,
// the *stamp* has a token that lets the source commit the offset, the event time that event_time() has assigned, and
// the partition and the origin of the message.
#pragma once

#include <cstdint>
#include <utility>

#include "penstock/token.hpp"

namespace penstock::detail {

// An event time or a watermark, in nanoseconds since 1970. The times of elements are between the two constants.
using EventNanos = std::int64_t;
inline constexpr EventNanos kUntimed = INT64_MIN;  // also the watermark before the first one
inline constexpr EventNanos kEndOfTime = INT64_MAX;

// An *origin* says where an element came from, such as a file and a line: see runtime/graph/errors/origins.hpp. To keep
// stamps small, it shares one 64-bit word with the partition. If the top two bits of that word are 01 (kOriginBit), the
// next 18 bits are the partition, and the low 44 bits are the number of the origin. Otherwise the whole word is the
// partition.
using OriginId = std::uint64_t;
inline constexpr OriginId kOriginBit = OriginId{1} << 62U;
inline constexpr unsigned kOriginNumberBits = 44;

inline bool is_origin(std::uint64_t word) { return word / kOriginBit == 1; }
inline std::uint64_t partition_in(std::uint64_t word) {
  return is_origin(word) ? (word - kOriginBit) >> kOriginNumberBits : word;
}
inline OriginId without_partition(std::uint64_t word) {
  return is_origin(word) ? kOriginBit + word % (OriginId{1} << kOriginNumberBits) : 0;
}

// The token, the event time and the partition or origin of one element. A node that stores an element stores
// Delivery::stamp() too, and gives it back with deliver() or WithStamp.
struct Stamp {
  Stamp() = default;
  Stamp(Token its_token)
      : token(std::move(its_token)) {}  // NOLINT(google-explicit-constructor): custom nodes pass tokens
  Stamp(Token its_token, EventNanos its_time, std::uint64_t its_partition = 0)
      : token(std::move(its_token)), time(its_time), partition(its_partition) {}

  // Adds the stamp of one more part, for an element that is made of several, such as a batch. The result has the tokens
  // of all parts, the latest time, the first partition that is not 0, and no origin.
  [[gnu::always_inline]] void add(const Stamp& part) {
    if (part.token) [[unlikely]]
      token = Token::join(std::move(token), part.token);
    if (part.time > time) time = part.time;
    if ((partition | part.partition) != 0) [[unlikely]]
      partition = partition_in(partition_in(partition) != 0 ? partition : part.partition);
  }

  Token token;
  EventNanos time = kUntimed;
  // The partition of the element's source, for event_time(): see partitions.hpp. The word may also be an OriginId.
  std::uint64_t partition = 0;
};

}  // namespace penstock::detail
