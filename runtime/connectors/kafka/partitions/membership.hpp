// Finds out whether the consumer group of a from_kafka() source has other members. Kafka then moves partitions between
// the members, but windows and watermarks cannot move with them, so the Consumer warns. The sign of another member is a
// partition that exists but was not assigned to this consumer.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "penstock/loop.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"

namespace penstock::kafka {

// Compares the partitions that exist with those that the group has assigned. A partition that was added while the
// consumer runs proves nothing at first, because the group needs a rebalance to assign it. Meanwhile that partition
// counts as expected. The class uses no clock, no thread and no network, and is not thread-safe.
class Membership {
 public:
  // A new partition that is still not assigned after this time is taken to belong to another member.
  static constexpr Duration kLongestWait = std::chrono::minutes{1};

  void rebalance_begins() { is_settled_ = false; }
  void rebalance_ends(const std::set<PartitionKey>& assigned);
  // Takes the number of partitions that each topic has now. The number is 0 if a topic is missing.
  void listed(const std::map<std::string, std::int32_t>& sizes, const std::set<PartitionKey>& assigned, TimePoint now);

  // is_settled() is true between rebalances, and is_shared() if the group seems to have another member.
  bool is_settled() const { return is_settled_; }
  bool is_shared() const { return is_shared_; }
  // Returns the new partitions that the consumer will probably get, each with the time at which it stops waiting.
  const std::map<PartitionKey, TimePoint>& expected() const { return expected_; }

 private:
  std::map<std::string, std::int32_t> known_;  // how many partitions of each topic the group knows
  std::map<PartitionKey, TimePoint> expected_;
  bool is_settled_ = false;
  bool is_shared_ = false;
};

}  // namespace penstock::kafka
