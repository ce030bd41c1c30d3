// The commits of snapshots have a mark in their metadata: "penstock snapshot RUN NUMBER". It tells them from the commits
// of members and tools, and from those of another copy of the program.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/connectors/kafka/partitions/partition_key.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::kafka {

// The beginning of the marks of one graph. Every other graph gets another one, also in another process.
std::string mark_of_run(const void* graph);

void set_marks(rd_kafka_topic_partition_list_t& commits, const std::string& run, std::uint64_t number);

// Empty unless a snapshot has made this commit.
std::string_view mark_in(const rd_kafka_topic_partition_t& commit);

// Concludes from the marks that another program reads the same partitions.
class OtherCopies {
 public:
  OtherCopies() = default;
  // `own_run`: from mark_of_run(). `lease` is null unless another copy can take over.
  OtherCopies(std::string own_run, std::shared_ptr<detail::Lease> lease)
      : own_run_(std::move(own_run)), lease_(std::move(lease)) {}

  bool are_watched() const { return !own_run_.empty(); }
  // Takes the mark that the partition has now.
  bool is_proof(const PartitionKey& partition, std::string_view mark);

 private:
  struct Marks {
    std::string first;
    std::string last_foreign = {};
  };

  std::string own_run_;
  std::shared_ptr<detail::Lease> lease_;
  std::map<PartitionKey, Marks> seen_;
};

// Ends the notices about several members or copies.
inline constexpr const char* kAdviceOnShards =
    "To use several processes, divide the input into shards: give each "
    "process its own .shard = {index, count}, or set .shards in persist()";

// The text that a commit carries, whether it is such a mark or not.
void set_metadata(rd_kafka_topic_partition_t& commit, std::string_view text);
std::string_view metadata_of(const rd_kafka_topic_partition_t& commit);

}  // namespace penstock::kafka
