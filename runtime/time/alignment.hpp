// Decides which partitions of a source must wait, so that windows and joins do not store a whole backlog.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/graph/partitions.hpp"
#include "penstock/detail/graph/stamp.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// Keeps the partitions of related sources close to each other in event time, which Flink calls watermark alignment. A
// partition emits its elements in turns. It gets no turn while it is ahead of a partition that has a backlog. Each
// partition has one time, so the slowest one never waits. But that one may be stuck, or a filter may drop its elements.
// So all partitions get a turn if no backlog has moved for kPatience, and each such turn is twice as long as the one
// before.
//
// Use it on the source's thread. It reads no clock.
class Alignment {
 public:
  static constexpr std::uint64_t kTurn = 256;  // A usual turn has this many elements.
  static constexpr Duration kPatience = std::chrono::seconds{2};

  // It takes the result of sources_in_step_with().
  explicit Alignment(std::vector<std::shared_ptr<Partitions>> sources) : sources_(std::move(sources)) {}

  // Reads the progress of all partitions. `is_waiting` says that a partition of this source has elements, but no turn.
  void look(TimePoint now, EventNanos wall, bool is_waiting);
  // Returns how many elements the partition may emit, as of the last look().
  std::uint64_t turn_of(const PartitionPace& partition) const;
  void wake_sources() const;

 private:
  void follow_sources();

  const std::vector<std::shared_ptr<Partitions>> sources_;
  std::uint64_t version_ = 0;
  std::vector<std::shared_ptr<PartitionPace>> all_;
  EventNanos wall_ = kUntimed;
  EventNanos slowest_ = kEndOfTime;
  std::uint64_t progress_ = 0;
  std::optional<TimePoint> stuck_since_;
  std::uint64_t forced_turn_ = kTurn;
  bool is_forced_ = false;
};

}  // namespace penstock::detail
