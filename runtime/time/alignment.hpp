// When a Kafka source reads old messages, one partition may get hours ahead of another in event time. The watermark
// follows the slowest partition, so windows and joins would have to store all elements of the faster ones. Alignment
// tells the source which partitions must wait. Flink calls this watermark alignment.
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

// Keeps the partitions of related sources close to each other in event time. A partition emits its elements in *turns*,
// which are batches of limited size. It gets no turn while it is ahead of a partition that has a *backlog*, which means
// that further elements are sure to come.
//
// The slowest partition never waits. But it may be stuck, or a filter may drop its elements before they get a time. So
// if no partition with a backlog has made progress for kPatience, all partitions get a *forced* turn. Each forced turn
// is twice as long as the one before, until the slowest time moves.
//
// Use it on the source's thread. It reads no clock.
class Alignment {
 public:
  static constexpr std::uint64_t kTurn = 256;  // A usual turn has this many elements.
  static constexpr Duration kPatience = std::chrono::seconds{2};

  // `sources` has the partitions of this source, and of all sources whose watermarks meet its own in a window or a
  // join. sources_in_step_with() returns that list.
  explicit Alignment(std::vector<std::shared_ptr<Partitions>> sources) : sources_(std::move(sources)) {}

  // Reads the progress of all partitions. Call it when a partition of this source has elements, but no turn.
  void look(TimePoint now, EventNanos wall);
  // Returns how many elements the partition may emit, as of the last look().
  std::uint64_t turn_of(const PartitionPace& partition) const;
  // Wakes the related sources, whose partitions may be waiting for the progress of this one.
  void wake_sources() const;

 private:
  // Rebuilds all_ if the partitions of a source have changed.
  void follow_sources();

  const std::vector<std::shared_ptr<Partitions>> sources_;
  std::uint64_t version_ = 0;  // This is the sum of the versions of the sources, as of all_.
  std::vector<std::shared_ptr<PartitionPace>> all_;
  EventNanos wall_ = kUntimed;       // This is the time of the wall clock.
  EventNanos slowest_ = kEndOfTime;  // This is the earliest time of a partition with a backlog.
  std::uint64_t progress_ = 0;       // This counts the elements of the partitions with a backlog.
  std::optional<TimePoint> stuck_since_;
  std::uint64_t forced_turn_ = kTurn;
  bool is_forced_ = false;
};

}  // namespace penstock::detail
