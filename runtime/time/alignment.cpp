// Decides how many elements each partition of a source may emit next, so that none gets far ahead of the others in
// event time.
#include "runtime/time/alignment.hpp"

#include <algorithm>

#include "penstock/detail/time/nanos.hpp"

namespace penstock::detail {
namespace {

// Without the lead, the slowest partition would get all turns until the first of its blocks has returned.
EventNanos expected_time_of(const PartitionPace& partition) {
  const EventNanos time = partition.time;
  return time != kUntimed ? time_plus(time, partition.lead) : kUntimed;
}

}  // namespace

void Alignment::follow_sources() {
  std::uint64_t version = 0;
  for (const auto& source : sources_) version += source->version();
  if (std::exchange(version_, version) == version) return;
  all_.clear();
  for (const auto& source : sources_) {
    for (const auto& [id, partition] : source->all()) all_.push_back(partition.pace);
  }
}

void Alignment::look(TimePoint now, EventNanos wall) {
  follow_sources();
  wall_ = wall;
  // Find the earliest time and the total progress of the partitions that have a backlog.
  EventNanos slowest = kEndOfTime;
  std::uint64_t progress = 0;
  for (const auto& partition : all_) {
    if (!partition->has_backlog) continue;
    slowest = std::min(slowest, expected_time_of(*partition));
    progress += partition->elements;
  }
  // The source is stuck while one of its partitions waits and these partitions emit nothing. Any progress restarts the
  // wait.
  if (std::exchange(slowest_, slowest) != slowest) forced_turn_ = kTurn;
  if (std::exchange(progress_, progress) != progress || slowest == kEndOfTime) stuck_since_.reset();
  if (!stuck_since_ && slowest != kEndOfTime) stuck_since_ = now;
  is_forced_ = stuck_since_ && now - *stuck_since_ >= kPatience;
  if (!is_forced_) return;
  // Grant one forced turn, of twice the previous length. The minimum prevents an overflow.
  stuck_since_.reset();
  forced_turn_ += std::min(forced_turn_, UINT64_MAX - forced_turn_);
}

std::uint64_t Alignment::turn_of(const PartitionPace& partition) const {
  // A partition whose time is far in the future has a producer with a wrong clock. It does not wait, because the other
  // partitions would never reach that time.
  constexpr Duration kUsualSkew = std::chrono::minutes{1};
  const EventNanos time = expected_time_of(partition);
  const bool is_unreachable = slowest_ != kUntimed && slowest_ <= wall_ && time > wall_ + kUsualSkew.count();
  if (time <= slowest_ || is_unreachable) return kTurn;
  return is_forced_ ? forced_turn_ : 0;
}

void Alignment::wake_sources() const {
  if (sources_.size() == 1) return;
  for (const auto& source : sources_) source->wake();
}

}  // namespace penstock::detail
