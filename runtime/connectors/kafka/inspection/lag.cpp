// Measures how many messages a from_kafka() source has yet to read, for the dashboard. It asks the brokers where each
// partition ends, and subtracts the consumer's position.
#include "runtime/connectors/kafka/inspection/lag.hpp"

#include <algorithm>
#include <chrono>
#include <span>

#include "runtime/connectors/kafka/inspection/lookups.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"

namespace penstock::kafka {
namespace {

// The shortest time between two measurements.
constexpr Duration kLagPeriod = std::chrono::milliseconds{900};
constexpr Duration kLagTimeout = std::chrono::seconds{1};  // of a request

// Converts the list to a map, without the partitions that have an error or no offset.
Lag::Offsets known_offsets_in(const PartitionList& list) {
  Lag::Offsets offsets;
  each(list.get(), [&](const rd_kafka_topic_partition_t& part) {
    if (part.err == RD_KAFKA_RESP_ERR_NO_ERROR && part.offset >= 0) offsets[{part.topic, part.partition}] = part.offset;
  });
  return offsets;
}

// Asks for the first offsets or the ends of the partitions, as ask_for_bounds() does.
Lag::Offsets bounds_of(rd_kafka_t* lookups, const std::set<PartitionKey>& partitions, std::int64_t which) {
  return partitions.empty() ? Lag::Offsets() : ask_for_bounds(lookups, partitions, which, kLagTimeout);
}

// Returns the partitions without those that have no leader.
std::set<PartitionKey> with_leaders(std::set<PartitionKey> partitions, const rd_kafka_metadata_t& metadata) {
  for (const auto& topic : std::span(metadata.topics, static_cast<std::size_t>(metadata.topic_cnt))) {
    for (const auto& part : std::span(topic.partitions, static_cast<std::size_t>(topic.partition_cnt))) {
      if (part.leader < 0) partitions.erase({topic.topic, part.id});
    }
  }
  return partitions;
}

}  // namespace

void Lag::starts_at(const PartitionKey& partition, std::int64_t offset) {
  const detail::MutexLock lock(mutex_);
  starts_[partition] = offset;
}

bool Lag::is_due() const {
  const detail::MutexLock lock(mutex_);
  return is_wanted_ && measured_ < std::chrono::steady_clock::now() - kLagPeriod;
}

void Lag::measure(rd_kafka_t* consumer, rd_kafka_t* lookups, const std::set<PartitionKey>& partitions,
                  const std::function<bool()>& is_stopping) {
  Offsets ends = bounds_of(lookups, partitions, RD_KAFKA_OFFSET_END);
  if (ends.empty()) {
    // One partition without a leader fails the whole request, so ask again for the others. The set of partitions may
    // also be empty because of a long outage. The request for metadata then fails, and the last figures stay.
    Metadata metadata;
    if (is_stopping() || ask_for_metadata(lookups, nullptr, kLagTimeout, metadata, false) != RD_KAFKA_RESP_ERR_NO_ERROR)
      return;
    const std::set<PartitionKey> led = with_leaders(partitions, *metadata);
    if (led != partitions && !is_stopping()) ends = bounds_of(lookups, led, RD_KAFKA_OFFSET_END);
  }
  if (is_stopping()) return;
  // Find the consumer's position in each partition. The messages that it has fetched but holds back count as lag too.
  const PartitionList list = list_of(partitions, RD_KAFKA_OFFSET_INVALID);
  if (rd_kafka_position(consumer, list.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) return;
  Offsets positions = known_offsets_in(list);
  const std::uint64_t held = read_ahead_;
  if (!add_starts(lookups, ends, positions)) return;
  std::set<PartitionKey> behind;
  for (const auto& [partition, end] : ends) {
    if (positions[partition] < end) behind.insert(partition);
  }
  // Messages that retention has deleted do not count.
  Offsets beginnings = bounds_of(lookups, behind, RD_KAFKA_OFFSET_BEGINNING);
  const detail::MutexLock lock(mutex_);
  std::erase_if(messages_, [&](const auto& each) { return !partitions.contains(each.first); });
  for (const auto& [partition, end] : ends) {
    // Without its first offset, the partition keeps its last figure.
    if (behind.contains(partition) && !beginnings.contains(partition)) continue;
    messages_[partition] = std::max<std::int64_t>(end - std::max(positions[partition], beginnings[partition]), 0);
  }
  held_ = held;
  measured_ = std::chrono::steady_clock::now();
}

void Lag::forget() {
  const detail::MutexLock lock(mutex_);
  messages_.clear();
}

// Adds the positions that librdkafka lacks, because it has none before the first message of a partition. It uses the
// offset from starts_at(), or else the group's commit. Without either, the position is the partition's end if
// auto_offset_reset is "latest". Otherwise the partition stays out of `positions`, and so counts from 0. Returns false
// if the brokers do not tell the commits.
bool Lag::add_starts(rd_kafka_t* lookups, const Offsets& ends, Offsets& positions) {
  std::set<PartitionKey> unknown;
  {
    const detail::MutexLock lock(mutex_);
    std::erase_if(starts_, [&](const auto& start) { return positions.contains(start.first); });
    positions.insert(starts_.begin(), starts_.end());
  }
  for (const auto& [partition, end] : ends) {
    if (!positions.contains(partition)) unknown.insert(partition);
  }
  if (unknown.empty()) return true;
  const PartitionList commits = list_of(unknown, RD_KAFKA_OFFSET_INVALID);
  if (rd_kafka_committed(lookups, commits.get(), timeout_in_ms(kLagTimeout)) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return false;
  positions.merge(known_offsets_in(commits));
  if (reset_offset_ != RD_KAFKA_OFFSET_END) return true;
  for (const PartitionKey& partition : unknown) {
    if (positions.emplace(partition, ends.at(partition)).second) starts_at(partition, ends.at(partition));
  }
  return true;
}

void Lag::add_to(detail::NodeReport& report) {
  is_wanted_ = true;
  const detail::MutexLock lock(mutex_);
  if (messages_.empty()) return;
  std::uint64_t sum = held_;
  for (const auto& [partition, messages] : messages_) sum += static_cast<std::uint64_t>(messages);
  report.lag = {.amount = sum};
}

}  // namespace penstock::kafka
