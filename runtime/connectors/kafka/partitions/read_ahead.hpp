// Makes a from_kafka() source emit its partitions at the same pace in event time. If one partition ran hours ahead of
// another, the watermark would wait for the slow one, and windows and joins would store all those hours.
//
// So the Consumer passes each message through this class, which holds back those of the partitions that are ahead.
// detail::Alignment decides when a partition gets a *turn*, which is a number of messages that it may emit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "penstock/connectors/kafka_message.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"
#include "runtime/time/alignment.hpp"

namespace penstock::kafka {

// Holds a message, or the end of a partition at the offset of `message`.
struct Fetched {
  KafkaMessage message;
  bool is_end = false;

  PartitionKey key() const { return {message.topic, message.partition}; }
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

  // Returns the message if it may be emitted now. Otherwise it queues the message for release(), and returns nothing.
  std::optional<Fetched> pass(Fetched fetched);
  // Returns a message that need not wait any longer. Set `looks_again` if the other partitions may have moved
  // meanwhile, so that the turns are given out again.
  std::optional<Fetched> release(bool looks_again);

  bool holds(const PartitionKey& partition) const;
  std::size_t size() const { return size_; }

 private:
  // A lane is the queue of one partition.
  struct Lane {
    std::shared_ptr<detail::PartitionPace> pace;
    std::deque<Fetched> held;
    std::size_t bytes = 0;
    std::uint64_t turn = 0;  // the messages that it may still emit
    bool is_paused = false;
  };

  // Asks the Alignment which partitions may emit now.
  void give_turns();
  void count_emitted(Lane& lane, const Fetched& fetched);
  // Returns how many bytes one lane may hold before its partition is paused.
  std::size_t share_of_bytes() const;

  const bool is_used_;
  detail::Alignment alignment_;
  const std::size_t most_bytes_;
  Loop& loop_;
  const PauseFetching pause_;
  std::map<PartitionKey, Lane> lanes_;
  std::vector<Lane*> ready_;  // the lanes with messages and a turn
  std::size_t size_ = 0;
  std::uint64_t until_look_ = 0;  // calls of release() until the next give_turns()
  bool has_emitted_ = false;      // since the last give_turns()
};

}  // namespace penstock::kafka
