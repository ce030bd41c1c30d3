// Tells the event_time() nodes after a source which partitions its consumer reads, and which of them are caught up.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/graph/partitions.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"

namespace penstock::kafka {

// A partition is caught up if the source has emitted all messages before its end, and its leader has confirmed that end
// recently. librdkafka reports an end only once, and says nothing if a leader is silent.
//
// Use it on the loop's thread. It does nothing unless the list is wanted when it is created.
class AssignedPartitions {
 public:
  explicit AssignedPartitions(const std::shared_ptr<detail::Partitions>& list);
  ~AssignedPartitions();
  AssignedPartitions(const AssignedPartitions&) = delete;
  AssignedPartitions& operator=(const AssignedPartitions&) = delete;

  bool is_wanted() const { return list_ != nullptr; }

  // In between, a placeholder keeps other sources from moving the watermark.
  void await_assignment();
  void assignment_done();

  void assign(const PartitionKey& key);
  // The partition keeps its id, and so its watermark, in case the rebalance brings it back.
  void revoke(const PartitionKey& key);
  void remove_unless(const std::function<bool(const PartitionKey&)>& stays);

  // Returns the id of the partition, or 0. `is_held`: the message waits in a batch until release_held().
  std::uint64_t note_message(const PartitionKey& key, std::int64_t offset, bool is_held);
  void release_held();
  void note_end(const PartitionKey& key, std::int64_t offset);
  // The ends that the leaders report now. The other partitions are not caught up.
  void confirm(const std::map<PartitionKey, std::int64_t>& ends);

  // Null unless the partition is assigned.
  std::shared_ptr<detail::PartitionPace> pace_of(const PartitionKey& key);
  // Whether the source has read up to the ends that the leaders have confirmed.
  bool is_current() const;

  // Why a partition gives no messages.
  struct Holdup {
    enum class Cause : std::uint8_t { kSilence, kTransaction, kLeader, kUnassigned };
    std::string partition;
    Cause cause;
    std::uint64_t progress = 0;  // changes when the wait is over

    friend bool operator==(const Holdup&, const Holdup&) = default;
  };
  // These return nothing for a partition of another source, or one whose messages are being fetched.
  std::optional<Holdup> holdup_of(const std::string& partition) const;
  std::optional<Holdup> holdup_of_backlog() const;

 private:
  static constexpr std::int64_t kUnknown = -1;

  struct Assigned {
    std::uint64_t id = 0;
    std::int64_t reached = kUnknown;  // the end that the consumer has reached, until the next message
    std::int64_t confirmed = kUnknown;
    std::int64_t next = kUnknown;       // the offset after the last message
    std::int64_t first_end = kUnknown;  // the first one that was confirmed
    std::int64_t last_end = kUnknown;   // that was confirmed or reached
    std::shared_ptr<detail::PartitionPace> pace;
    bool has_read_backlog = false;
    bool is_held = false;
    bool is_caught_up = false;
  };

  static std::optional<Holdup> holdup_in(const PartitionKey& key, const Assigned& partition);
  Assigned* find(const PartitionKey& key);
  void publish(Assigned& partition);

  const std::shared_ptr<detail::Partitions> list_;
  std::uint64_t placeholder_ = 0;
  std::map<PartitionKey, Assigned> all_;
};

}  // namespace penstock::kafka
