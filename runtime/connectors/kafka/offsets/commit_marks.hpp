// Labels the offsets that a persisted from_kafka() source commits to its group, so that a source can tell who has made
// a commit. With auto_offset_reset "earliest", a source ignores the commits of a state that it does not have. It also
// warns if a second copy of the program reads the same partitions.
//
// The commit of a snapshot has a *mark* in its metadata: "penstock snapshot RUN NUMBER". RUN is a random number for one
// graph in one process, and NUMBER counts the commits. Commits of group members and tools have no mark. These marks
// have nothing to do with those that travel through a graph.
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

// Returns "penstock snapshot RUN " for the graph that this address identifies. Every other graph gets another RUN, also
// in another process.
std::string mark_of_run(const void* graph);

// Gives each commit the mark that consists of `run`, which is from mark_of_run(), and `number`.
void set_marks(rd_kafka_topic_partition_list_t& commits, const std::string& run, std::uint64_t number);

// Returns the mark of a commit, which is empty unless a snapshot has made the commit.
std::string_view mark_in(const rd_kafka_topic_partition_t& commit);

// Concludes from the marks that another program reads the same partitions, so that each message is processed twice. A
// default-constructed object watches nothing. It is not thread-safe, and only the Inspector's thread feeds it.
class OtherCopies {
 public:
  OtherCopies() = default;
  // `own_run` comes from mark_of_run(). `lease` is this copy's right to run while standbys wait to take over. It is
  // null if there can be no standby.
  OtherCopies(std::string own_run, std::shared_ptr<detail::Lease> lease)
      : own_run_(std::move(own_run)), lease_(std::move(lease)) {}

  bool are_watched() const { return !own_run_.empty(); }
  // Takes the mark that the partition has now, and returns whether it proves that another copy is running.
  bool is_proof(const PartitionKey& partition, std::string_view mark);

 private:
  struct Marks {
    std::string first;              // the mark that the partition had at the first look
    std::string last_foreign = {};  // the latest mark of another run since then
  };

  std::string own_run_;
  std::shared_ptr<detail::Lease> lease_;
  std::map<PartitionKey, Marks> seen_;
};

// This advice ends the notices about several members or copies.
inline constexpr const char* kAdviceOnShards =
    "To use several processes, divide the input into shards: give each "
    "process its own .shard = {index, count}, or set .shards in persist()";

// These two functions write and read the metadata of a commit, whether it is a mark or another text.
void set_metadata(rd_kafka_topic_partition_t& commit, std::string_view text);
std::string_view metadata_of(const rd_kafka_topic_partition_t& commit);

}  // namespace penstock::kafka
