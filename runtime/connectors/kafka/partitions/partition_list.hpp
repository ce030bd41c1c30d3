// Builds and reads the lists of partitions and offsets that most requests of librdkafka take.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <set>
#include <vector>

#include "runtime/connectors/kafka/configuration.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"

namespace penstock::kafka {

// Returns a list in which each partition has its own offset. A PartitionList owns an rd_kafka_topic_partition_list_t.
inline PartitionList list_of(const std::vector<Commit>& commits) {
  PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(commits.size())));
  for (const auto& commit : commits) {
    rd_kafka_topic_partition_list_add(list.get(), commit.topic.c_str(), commit.partition)->offset = commit.offset;
  }
  return list;
}

// Returns a list in which all partitions have the same offset, such as RD_KAFKA_OFFSET_END.
inline PartitionList list_of(const std::set<PartitionKey>& partitions, std::int64_t offset) {
  PartitionList list(rd_kafka_topic_partition_list_new(static_cast<int>(partitions.size())));
  for (const auto& [topic, number] : partitions)
    rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), number)->offset = offset;
  return list;
}

// Calls the function for each entry of the list, which may be null.
template <class F>
void each(const rd_kafka_topic_partition_list_t* list, F function) {
  for (int i = 0; list != nullptr && i < list->cnt; ++i) function(list->elems[i]);
}

}  // namespace penstock::kafka
