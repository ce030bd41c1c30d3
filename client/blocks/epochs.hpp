// Folds the records of a block for the windows in event time, although a worker does not know the watermark before the block.
//
// The worker follows the watermark that the block itself shows. The true one is the greater of that and the one before the
// block. An epoch ends whenever the worker's watermark makes results due. So nothing that a window cares about happens within
// an epoch, and each partial result is late as a whole or not at all.
//
// That suffices unless single elements matter: for late(), revisions, sessions, dead letters, max_ahead and max_jump. Then the
// epoch also has its elements, and the client uses these instead if one of them may be behind the watermark. An element that the
// worker knows to be behind has an epoch of its own.
//
// A total needs no watermark, and with any_order no block of a complete file moves one. Then each part is one epoch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/blocks/block_plan.hpp"
#include "penstock/detail/folding.hpp"
#include "penstock/detail/time/grid.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail {

struct EpochRules {
  EventTimeOptions time;
  Interval size;  // these three are for a grid; the size is 0 otherwise
  Interval step;
  EventWindowOptions grid;
  std::int64_t gap = 0;  // 0 except for sessions
  bool commutes = false;
  bool is_exact = false;
  bool has_elements = false;
  bool has_watermarks = false;

  // Without padding, so that equal rules have equal bytes.
  std::string bytes() const;
  // Throws Error for invalid bytes.
  static EpochRules from(std::string_view bytes);
};

// The elements follow it as a string, and then the sections of the steps after the clock.
struct EpochHead {
  EventNanos oldest = kEndOfTime;
  EventNanos newest = kUntimed;
  std::int64_t disorder = 0;            // how far an element was behind an earlier one of this epoch
  EventNanos behind_from = kEndOfTime;  // this watermark makes an element late, or lets it revise a window
  std::uint64_t elements = 0;           // of event_time()
};

// Runs on a worker, and decides where the epochs of one event_time() end.
class EpochMaker {
 public:
  // Throws Error if the description of the clock is invalid.
  explicit EpochMaker(std::string_view clock) : clock_(made_from<BlockClock>(clock)) {}
  // Returns its number.
  std::size_t add_window(const EpochRules& rules);

  // Also appends the element to `encoded`, if epochs have their elements.
  EventNanos take_time(const Value& element, SentLine line, std::string& encoded) const;
  // Sets place(window) for an element. Returns the watermark from which the element is behind.
  EventNanos locate(std::size_t window, EventNanos time);
  const BlockFolder::Place& place(std::size_t window) const { return windows_[window].place; }
  bool needs_own_epoch(EventNanos behind_from) const { return has_elements_ && behind_from <= watermark_; }
  // Call it after the folds have got the element. Returns true if the epoch must end.
  bool add(EventNanos time, EventNanos behind_from, std::string_view encoded);

  // Appends the head and the elements. Returns false if the epoch is empty.
  bool end_epoch(std::string& out);

 private:
  struct Window {
    EpochRules rules;
    std::unique_ptr<Grid> grid = {};
    Grid::Slice slice = {};
    BlockFolder::Place place{0, kUntimed, kEndOfTime};
    EventNanos behind_from = kEndOfTime;
  };

  Owned<BlockClock> clock_;
  std::vector<Window> windows_;
  bool has_elements_ = false;
  bool has_watermarks_ = false;

  EpochHead head_;
  std::string elements_;
  EventNanos newest_ = kUntimed;
  EventNanos watermark_ = kUntimed;
  EventNanos due_ = kUntimed;  // the true watermark may pass anything at the first element
};

}  // namespace penstock::detail
