// Finds the open part (output file) of a row, and decides when the parts of a period are complete. A period is the span
// of time that one name of the pattern stands for, such as an hour.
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

  // Returns the parts to close, because the watermark has passed their period. Parts of late rows wait until they are
  // idle, so that each row does not get a file.
  std::vector<Part*> on_watermark(std::int64_t seconds);
  // Returns the parts to close, because their period is idle. `passed` is the time in which rows could have arrived.
  // The period around `present` stays open, because a live stream may pause.
  std::vector<Part*> on_time(Duration passed, std::int64_t present);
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
  std::map<std::int64_t, int> times_idle_;
  std::map<std::uint64_t, Part*> by_age_;
  OpenPeriod* recent_ = nullptr;
  std::int64_t recent_time_ = INT64_MIN;
  std::int64_t watermark_ = INT64_MIN;
  Duration clock_{};
  Duration last_row_{};
  Duration next_search_{};
  Duration disorder_{};  // the longest recent pause after which rows have returned to an earlier period
  Duration disorder_seen_{};
};

}  // namespace penstock::detail::rolling
