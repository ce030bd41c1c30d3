// Counts the rows between scatter() and gather() that were filtered or still wait.
//
// Workers cannot count them, because a task may run twice. A filtered element comes back as an empty value, so the node
// that removes this value counts it, in order with the barriers of snapshots.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// The number of filtered rows that one node has removed. One thread at a time may add, and any thread may read.
class FilteredRows {
 public:
  void add(std::size_t rows) { rows_.store(count() + static_cast<std::int64_t>(rows), std::memory_order_relaxed); }
  std::int64_t count() const { return rows_.load(std::memory_order_relaxed); }
  // Adds the count to the node's report. Each branch after a filter gets its empty values, so count_rows() moves their
  // count to the filter.
  void report(NodeReport& report) const;

 private:
  std::atomic<std::int64_t> rows_{0};
};

// Returns the rows that the slowest gather() has still to take, or nothing if other nodes than maps and filters lead
// there. The slots of the gate cannot tell that for blocks.
std::optional<std::int64_t> rows_before_gather(const NodeBase& scatter) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
