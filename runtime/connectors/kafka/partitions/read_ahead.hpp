// Collects the messages that a from_kafka() source has fetched into runs, and makes it emit its partitions at the same pace
// in event time. If one partition ran hours ahead of another, the watermark would wait for the slow one, and windows and
// joins would store all those hours.
//
// So this class holds back the messages of the partitions that are ahead. detail::Alignment decides when a partition gets a
// *turn*, which is a number of messages that it may emit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"
#include "runtime/connectors/kafka/runs/message_run.hpp"
#include "runtime/time/alignment.hpp"

namespace penstock::kafka {

// Holds a run of messages. If that is empty, the partition has ended at the offset `end`.
struct Fetched {
  bool is_end() const { return messages.size() == 0; }

  MessageRun messages;
  std::int64_t end = 0;
};

// Queues the messages of each partition in their order until that partition has a turn. librdkafka has one queue for
// all partitions, and drops the fetched messages of a partition that it pauses. That would be too slow for each turn,
// so this class pauses only a partition that has filled its share of the memory. Use it on the loop's thread.
class ReadAhead {
 public:
  using PauseFetching = std::function<void(const PartitionKey& partition, bool is_paused)>;

  // `sources` has the partitions of all sources that must keep pace with each other. If it is empty, nothing is held
  // back. `most_bytes` is the limit for all partitions together. `pause` makes librdkafka pause or resume a partition.
  ReadAhead(std::vector<std::shared_ptr<detail::Partitions>> sources, std::size_t most_bytes, Loop& loop,
            PauseFetching pause);

  // Adds a partition. `pace` tells how far it has come in event time.
  void assign(const PartitionKey& partition, std::shared_ptr<detail::PartitionPace> pace);
  // Forgets the partition, and drops its held messages.
  void revoke(const PartitionKey& partition);

  // These two functions ignore a partition that is not assigned.
  void add(const PartitionKey& partition, const MessageView& message);
  void add_end(const PartitionKey& partition, std::int64_t offset);
  // Returns messages that need not wait any longer, or the end of a partition. `room` says how many a partition may give.
  // With `may_exceed_turn`, a partition that has a turn gives a whole run.
  using Room = absl::FunctionRef<std::size_t(const PartitionKey& partition)>;
  std::optional<Fetched> release(Room room, bool may_exceed_turn);

  // Returns whether it holds partitions back at all. Only then does it limit its memory, by pausing them.
  bool is_used() const { return is_used_; }
  // Returns whether it is worth adding further messages before these are released, to make their runs longer.
  bool has_room() const;
  bool holds(const PartitionKey& partition) const;
  // Returns the number of messages.
  std::size_t size() const { return size_; }

 private:
  // A lane is the queue of one partition.
  struct Lane {
    bool may_go() const { return !held.empty() && (!pace || turn > 0 || held.front().is_end()); }

    PartitionKey partition;
    std::shared_ptr<detail::PartitionPace> pace = nullptr;  // Without it, the lane needs no turns.
    std::deque<Fetched> held = {};
    std::size_t bytes = 0;
    std::size_t bytes_of_last_run = 0;
    std::uint64_t turn = 0;  // the messages that it may still emit
    bool is_paused = false;
    bool is_ready = false;  // It is in `ready_`.
  };

  Lane* find(const PartitionKey& partition);
  MessageRun& begin_run(Lane& lane, std::int64_t end = 0);
  void count_bytes(Lane& lane, std::size_t before, std::size_t after);
  void offer(Lane& lane);
  // Asks the Alignment which partitions may emit now.
  void give_turns();
  void share_bytes();

  const bool is_used_;
  detail::Alignment alignment_;
  const std::size_t most_bytes_;
  Loop& loop_;
  const PauseFetching pause_;
  std::map<PartitionKey, Lane> lanes_;
  Lane* last_found_ = nullptr;
  std::deque<Lane*> ready_;  // the lanes that may go
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  std::size_t share_ = 0;  // One lane may hold so many bytes before its partition is paused.
  bool is_last_lane_filling_up_ = false;
  bool has_emitted_ = false;  // since the other sources were last woken
};

}  // namespace penstock::kafka
