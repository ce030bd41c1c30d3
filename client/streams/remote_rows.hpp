// Supplies two figures for the reports of a distributed stream: how many elements its filters have dropped, and how
// many still wait between scatter() and gather(). Reports call the elements *rows*.
//
// Workers cannot count them, because a task may run twice. A filtered element comes back as an empty value, which the
// next node that takes results, such as gather() or map_batches(), discards. That node counts the element, so the count
// stays in order with the barriers of snapshots.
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
  // Adds the count to the node's report. The node is usually not the filter itself, and each branch after a filter gets
  // the same empty values. So count_rows(), which combines the reports, later moves the count to the filter.
  void report(NodeReport& report) const;

 private:
  std::atomic<std::int64_t> rows_{0};
};

// Returns how many rows the slowest gather() after this scatter() has still to take. Returns nothing if other nodes
// than maps and filters lead there. The number of used slots cannot tell that, because the results of a block do not
// take one slot for each row.
std::optional<std::int64_t> rows_before_gather(const NodeBase& scatter) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
