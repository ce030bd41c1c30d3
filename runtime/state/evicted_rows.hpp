// A node may have more rows than fit into memory, such as the hourly windows of many years. It can then *evict* the
// rows that it does not need at present, so that only the saved state has them. They leave and return in *segments*. A
// segment has the rows of a range of numbers, such as those of consecutive panes.
//
// A segment is saved as one row of the same table, or as several *parts* if it is large. Parts have the upper half of
// the table's ids, and each has a page of its own, so that it can be read alone.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/saved_state.hpp"
#include "runtime/state/store_link.hpp"
#include "runtime/state/stored_rows.hpp"

namespace penstock::detail {

// The first id of a part. SavedRows::leave_upper_ids() keeps the table itself from loading these.
inline constexpr std::uint64_t kFirstIdOfParts = std::uint64_t{1} << 31;

// The evicted rows of one table. The ranges of its segments do not overlap. A segment keeps its bytes in memory until a
// snapshot with it was committed, so it can return at any time. Use the class on the node's thread.
class EvictedRows {
 public:
  struct Segment {
    std::int64_t last = 0;  // Its range ends with this number.
    std::size_t rows = 0;
    // The rows were evicted in this run, and not in an earlier one.
    bool is_recent = false;
    std::vector<std::uint32_t> ids = {};
    std::string bytes = {};
    // This is the number of the call of saves() that has written it, or 0.
    std::uint64_t save = 0;
  };
  // The key of a segment is the first number of its range.
  using Segments = std::map<std::int64_t, Segment>;
  // Reads one row, and adds it to the table. Returns false if the table has its key already.
  using Read = absl::FunctionRef<bool(SavedState&)>;

  // Saves the changes of the segments, or loads their list. Call it directly after saves() of the table. A load passes
  // all rows to `read` instead if `may_stay` is false, or if they need an upgrade or belong to former shards.
  void saves(SavedState& saved, bool may_stay, Read read);

  // Returns whether persist() has succeeded, which add() requires.
  bool is_connected() const { return link_ && link_->state != nullptr; }
  const Segments& segments() const { return segments_; }
  // Returns the first segment that overlaps this range, or segments().end().
  Segments::const_iterator find(std::int64_t first, std::int64_t last) const;
  std::size_t rows() const { return rows_; }
  // Returns how many evicted rows still need memory, because no committed snapshot has them.
  std::size_t rows_in_memory();

  // Adds a segment. `write` must write its rows, and return their number. The caller erases them from the table
  // afterwards. Nothing changes if the function throws, which it does with Unavailable or std::bad_alloc.
  void add(std::int64_t first, std::int64_t last, absl::FunctionRef<std::size_t(SavedState&)> write);
  // Passes the rows of a segment to `read`, and removes the segment. If the function throws, the segment stays, and the
  // caller must erase the rows that it has got.
  void take(std::int64_t first, Read read);
  // Calls `change`, which may change rows that do not have the key of the present element. An exchange before the node
  // then does not conclude that the node has other keys.
  void change_other_keys(absl::FunctionRef<void()> change) const;

 private:
  void save(SavedState& saved);
  void load_list(const StoredRows& stored, SavedState& saved);
  std::uint32_t new_id();
  std::string fetch(const Segment& segment) const;
  void free_committed_bytes();

  std::shared_ptr<const StoreLink> link_;
  std::uint64_t group_ = 0;  // The keys of the table begin with this number.
  Segments segments_;
  std::size_t rows_ = 0;
  // These are the segments that have their bytes, and the sum of their rows.
  std::set<std::int64_t> in_memory_;
  std::size_t rows_in_memory_ = 0;
  // These rows were evicted since the last call of saves().
  std::size_t unsaved_rows_ = 0;
  std::set<std::uint32_t> ids_;
  std::uint32_t next_id_ = 0;
  // The next snapshot erases these parts from the store.
  std::vector<std::uint32_t> erased_;
  std::uint64_t saves_ = 0;
  // free_committed_bytes() has last seen this value of `committed_`.
  std::uint64_t freed_until_ = 0;
  // The writer's thread stores the number of the last call of saves() whose snapshot it has committed.
  const std::shared_ptr<std::atomic<std::uint64_t>> committed_ = std::make_shared<std::atomic<std::uint64_t>>(0);
};

}  // namespace penstock::detail
