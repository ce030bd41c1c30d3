// The tasks that one worker thread ran in the last 30 seconds. Runs that are too short to see are merged with their
// neighbours, which bounds the memory at any task rate.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

class Timeline {
 public:
  using Label = std::shared_ptr<const std::string>;  // one object per plan

  static constexpr Duration kHistory = std::chrono::seconds{30};
  static constexpr Duration kVisible = std::chrono::milliseconds{30};  // shorter runs are merged
  static constexpr Duration kLongestMerged = std::chrono::seconds{1};
  static constexpr std::size_t kMostPieces = 1024;  // if there are more, the oldest are dropped

  // Adds a run that ended at `end`. Calls must be ordered by `end`. If the run overlaps the previous one, its beginning
  // is cut off: outcomes arrive in batches, so times are inexact.
  void add(TimePoint begin, TimePoint end, const Label& label, bool failed);

  std::vector<Span> spans(TimePoint now) const;
  std::size_t size() const { return pieces_.size() - first_; }
  TimePoint end() const { return size() > 0 ? pieces_.back().end : TimePoint::min(); }  // of the last run

 private:
  struct Piece {
    TimePoint begin;
    TimePoint end;
    Label label;
    Duration lead;  // by how much the runs with this label exceed the others in this piece
    std::uint64_t tasks;
    bool failed;
    bool open;  // more short runs can be merged into it
  };

  bool merge(TimePoint begin, TimePoint end, const Label& label, bool failed);
  void forget_before(TimePoint oldest);

  std::vector<Piece> pieces_;
  std::size_t first_ = 0;  // earlier pieces are dropped
};

}  // namespace penstock::scheduler
