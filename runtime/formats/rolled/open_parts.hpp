// Rolled output (penstock/formats/rolled.hpp) fills many files at once, such as one for each hour and shop. Each file
// is a *part*, which is *open* while it takes rows. A *period* is the span of time that one name stands for, such as
// that hour. This index finds the open part of a row, and tells the Dataset when the parts of a period are complete.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "runtime/formats/rolled/part.hpp"

namespace penstock::detail::rolling {

// An index of the parts that still take rows, by period and keys, and by age. It has at most one part for each period
// and keys, and does not own the parts. A period is complete when the watermark passes it, or when it has been idle for
// a while. Not thread-safe.
class OpenParts {
 public:
  explicit OpenParts(Duration idle) : idle_(idle) {}

  std::size_t size() const { return by_age_.size(); }
  // Returns the part that was opened first, or null if there is none.
  Part* oldest() const { return by_age_.empty() ? nullptr : by_age_.begin()->second; }

  // Notes the arrival of a row. Returns null if it needs a new part.
  Part* find(const RowLabel& label);
  // Adds a part. Returns false if there already is one with this period and these keys.
  bool add(Part& part);
  void remove(const Part& part);

  // Returns the parts to close, because the watermark has now passed their period. A part that late rows open
  // afterwards is closed only when it is idle. Otherwise each late row would get a file of its own.
  std::vector<Part*> on_watermark(std::int64_t seconds);
  // Returns the parts to close, because their period is *idle*: it has had no row for longer than `idle`. `passed` is
  // the time since the last call in which rows could have arrived. `present` is the wall time in seconds since 1970.
  // The period around it stays open, because a live stream may pause.
  std::vector<Part*> on_time(Duration passed, std::int64_t present);
  // Whether no row at all has arrived for longer than `idle`.
  bool is_quiet() const { return clock_ - last_row_ > idle_; }

 private:
  struct OpenPeriod {
    Period period;
    Duration last_row{};
    std::unordered_map<std::string, Part*> parts = {};  // by their keys
  };

  void note_return(const OpenPeriod& to);
  bool is_idle(const OpenPeriod& open, std::int64_t present) const;

  const Duration idle_;
  std::map<std::int64_t, OpenPeriod> periods_;  // this map and the next have the ends of periods as keys
  std::map<std::int64_t, int> times_idle_;      // how often each period has been closed as idle
  std::map<std::uint64_t, Part*> by_age_;
  OpenPeriod* recent_ = nullptr;          // the period that find() has found last, or null
  std::int64_t recent_time_ = INT64_MIN;  // the time in the last row
  std::int64_t watermark_ = INT64_MIN;
  Duration clock_{};  // the sum of all `passed`; last_row, next_search_ and the like are times on this clock
  Duration last_row_{};
  Duration next_search_{};    // on_time() looks for idle periods less often if there are many periods
  Duration disorder_{};       // the longest recent pause after which rows have returned to an earlier period
  Duration disorder_seen_{};  // when a pause of at least half that length has last occurred
};

}  // namespace penstock::detail::rolling
