// Holds the messages of the partitions that are ahead in event time, until the Alignment gives them a turn.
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

// A message, or the end of a partition at the offset of `message`.
struct Fetched {
  KafkaMessage message;
  bool is_end = false;

  PartitionKey key() const { return {message.topic, message.partition}; }
};

// librdkafka has one queue for all partitions, and drops the messages of a partition that it pauses. That would be too slow for each
// turn, so it pauses only a partition that has filled its share of the memory here. Use it on the loop's thread.
class ReadAhead {
 public:
  using PauseFetching = std::function<void(const PartitionKey& partition, bool is_paused)>;

  // It holds nothing if `sources` is empty. `most_bytes` is for all partitions.
  ReadAhead(std::vector<std::shared_ptr<detail::Partitions>> sources, std::size_t most_bytes, Loop& loop,
            PauseFetching pause);

  void assign(const PartitionKey& partition, std::shared_ptr<detail::PartitionPace> pace);
  // Drops its messages.
  void revoke(const PartitionKey& partition);

  // Returns the argument, unless it must wait.
  std::optional<Fetched> pass(Fetched fetched);
  // Returns a message that need not wait any longer. `looks_again`: the other partitions may have moved meanwhile.
  std::optional<Fetched> release(bool looks_again);

  bool holds(const PartitionKey& partition) const;
  std::size_t size() const { return size_; }

 private:
  struct Lane {
    std::shared_ptr<detail::PartitionPace> pace;
    std::deque<Fetched> held;
    std::size_t bytes = 0;
    std::uint64_t turn = 0;  // the messages that it may still emit
    bool is_paused = false;
  };

  void give_turns();
  void count_emitted(Lane& lane, const Fetched& fetched);
  std::size_t share_of_bytes() const;

  const bool is_used_;
  detail::Alignment alignment_;
  const std::size_t most_bytes_;
  Loop& loop_;
  const PauseFetching pause_;
  std::map<PartitionKey, Lane> lanes_;
  std::vector<Lane*> ready_;  // those with messages and a turn
  std::size_t size_ = 0;
  std::uint64_t until_look_ = 0;  // calls of release()
  bool has_emitted_ = false;      // since the last look
};

}  // namespace penstock::kafka
