// Finds out why the brokers do not store the records of to_kafka(), so that a notice can name the cause: a missing
// topic, a partition without a leader, or too few replicas in sync.
#include "runtime/connectors/kafka/sink/stall_reason.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <span>

#include "runtime/connectors/kafka/inspection/lookups.hpp"

namespace penstock::kafka {
namespace {

constexpr Duration kReasonTimeout = std::chrono::milliseconds{500};

// Returns min.insync.replicas, or 0 if the brokers do not tell it.
long required_replicas(rd_kafka_t* client, const std::string& topic) {
  return std::strtol(ask_for_settings(client, topic, kReasonTimeout)["min.insync.replicas"].c_str(), nullptr, 10);
}

}  // namespace

std::string stall_reason(rd_kafka_t* client, const std::string& topic) {
  std::string general = "Check the log of the brokers, and that the topic has min.insync.replicas replicas in sync";
  const TopicHandle handle(rd_kafka_topic_new(client, topic.c_str(), nullptr));
  Metadata metadata;
  if (!handle || ask_for_metadata(client, handle.get(), kReasonTimeout, metadata) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return general;
  const TopicSize size = size_in(*metadata, topic);
  if (size.error != RD_KAFKA_RESP_ERR_NO_ERROR) return "The topic is not available: " + text_of(size.error);
  const std::span partitions(metadata->topics[0].partitions, static_cast<std::size_t>(size.partitions));
  // Choose a partition without a leader, or else the one with the fewest replicas in sync (`isr_cnt`).
  const auto weakest = std::ranges::min_element(
      partitions, {}, [](const rd_kafka_metadata_partition_t& one) { return one.leader < 0 ? -1 : one.isr_cnt; });
  const std::string name = name_of({topic, weakest->id});
  if (weakest->leader < 0) return name + " has no leader. Start the brokers that have its replicas";
  const long required = required_replicas(client, topic);
  if (weakest->isr_cnt >= required) return general;
  return name + " has " + std::to_string(weakest->isr_cnt) + " of " + std::to_string(weakest->replica_cnt) +
         " replicas in sync, but min.insync.replicas is " + std::to_string(required) +
         ". Start or add replicas, or lower that setting of the topic";
}

}  // namespace penstock::kafka
