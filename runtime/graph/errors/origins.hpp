// An *origin* says where an element came from, such as a file and a line, for error messages. A path in each element
// would be too costly, so the stamp of an element has only a number, the OriginId. Sources make these numbers with an
// OriginMaker, and find_origin() turns one back when an element has failed.
//
// A source reserves a *span* of consecutive numbers for consecutive positions, such as the lines 1 to 65,536 of a.csv.
// So an element costs it only an addition. The process remembers the file and the first position of its last spans. The
// numbers repeat after 2^44, long after their span was forgotten.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "penstock/detail/graph/node.hpp"
#include "penstock/origin.hpp"

namespace penstock::detail {

inline constexpr std::uint64_t kPositionsOfSpan = std::uint64_t{1} << 16U;
// Each path of filenames() takes a span, so there must be more spans than scatter() has elements in flight by default.
inline constexpr std::uint64_t kMostOriginSpans = 32'768;
// Stands for an origin that is not known. It stays unknown if a number below kPositionsOfSpan is added.
inline constexpr OriginId kUnknownOrigin = kOriginBit;

// Makes the origins of one file or partition. Not thread-safe.
class OriginMaker {
 public:
  enum class Unit : std::uint8_t { kLine, kRow, kOffset };

  // Returns the origin of the position `first` in the file or topic `name`. The caller gets the origins of the next
  // positions, up to `count` in all, by adding 1 for each.
  OriginId make(const std::string& name, Unit unit, std::uint64_t first, std::uint64_t count = 1,
                std::int32_t partition = -1) {
    if (first < begin_ || first + count > end_ || next_span.load(std::memory_order_relaxed) > renews_at_) [[unlikely]]
      reserve(name, unit, first, count, partition);
    return at_zero_ + first;
  }

 private:
  void reserve(const std::string& name, Unit unit, std::uint64_t first, std::uint64_t count, std::int32_t partition);

  static inline constinit std::atomic<std::uint64_t> next_span{1};

  // The reserved spans cover the positions from begin_ to before end_. The origin of a position is at_zero_ plus it.
  OriginId at_zero_ = 0;
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
  // When next_span passes this value, make() reserves again, before the spans of busier sources evict this one's.
  std::uint64_t renews_at_ = 0;
};

// Returns the origin of an element that stands for a whole file. It takes one span. Thread-safe.
OriginId origin_of_file(const std::string& path);

// Packs an origin and the id of a partition into one word, for Stamp::partition. If the id is too large for that, the
// origin is left out.
inline OriginId with_partition(OriginId origin, std::uint64_t partition) {
  return partition < (kOriginBit >> kOriginNumberBits) ? origin | partition << kOriginNumberBits : partition;
}

// Whether the origins of the elements that enter the node can be trusted. They cannot if a node upstream may emit an
// element with the delivery, and so the origin, of another element. A custom node may do that.
bool gets_true_origins(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
// Whether the elements that the node emits still have their own origins.
bool keeps_origins(NodeBase& node);
// Returns the origin with this number. The result is empty if its span has been forgotten.
ElementOrigin find_origin(OriginId id) PENSTOCK_REQUIRES(shape_mutex());
// Returns the origin of the element that enters the node with this delivery, or an empty one if it cannot be trusted.
// Thread-safe.
ElementOrigin origin_at(NodeBase& node, const Delivery& delivery);

}  // namespace penstock::detail
