// Divides the partitions of a from_kafka() source among the shards of a job. A shard reads those whose number modulo
// the count of shards is its index. For example, shard 1 of 3 reads the partitions 1, 4, 7, and so on.
//
// A state for each key is right only if all messages of a key reach the same shard. So this file also looks for signs
// that they do not, and gives the Consumer the texts of warnings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/saved_state.hpp"
#include "penstock/shard.hpp"
#include "runtime/connectors/kafka/runs/message_run.hpp"

namespace penstock::kafka {

// Returns the numbers of the partitions that the shard reads, in a topic that has `partitions` of them.
std::vector<std::int32_t> partitions_of(Shard shard, std::int32_t partitions);

// Returns whether a saved partition now belongs to another shard, so that loading must skip it. That happens only after
// the number of shards has changed, when a shard loads the states of former shards.
bool has_moved_away(const SavedState& saved, std::int32_t partition);

// Describes a source's share of the partitions, and checks that keys stay within it. Each check returns a warning only
// once, and otherwise an empty text. The object outlives stop(). Use it on the loop's thread.
class Share {
 public:
  explicit Share(Shard own) : shard_(own) {}

  // Call it from the source's saves(). It learns which shard persist() has given this process, and saves nothing.
  void learn(SavedState& saved);
  // Saves a count, the name and the number of partitions of each topic, and start().
  void saves(SavedState& saved);
  Shard shard() const { return shard_; }
  // Returns whether this source reads all partitions.
  bool is_whole() const { return shard_.count == 1; }

  // Returns whether the job has several shards, but this source is not divided, so each shard reads all partitions.
  bool is_read_by_all() const { return is_whole() && has_other_shards_; }
  // Returns when the first shard began, in milliseconds since 1970, or 0 if that is unknown.
  std::int64_t start() const { return start_; }

  // Warns of a message without a key, or of a key that was seen in another partition.
  std::string check_key(const PartitionKey& partition, const MessageView& message);
  // Warns if this number of partitions leaves the shard idle, or can put equal keys into different shards.
  std::string check_size(const std::string& topic, std::int32_t partitions);

 private:
  static constexpr std::size_t kRememberedKeys = 4096;

  struct SeenKey {
    std::size_t hash = SIZE_MAX;  // of the key and its topic
    std::int32_t partition = 0;
  };
  // Holds the number of partitions of each topic. The sources of a persisted graph share it, because a join may follow.
  struct Sizes {
    detail::Mutex mutex;
    std::map<std::string, std::int32_t> of_topic PENSTOCK_GUARDED_BY(mutex);
  };

  Shard shard_;
  std::shared_ptr<Sizes> sizes_ = std::make_shared<Sizes>();
  std::map<std::string, std::int32_t> last_sizes_;  // the sizes of the topics, also from earlier runs
  std::int64_t start_ = 0;
  bool is_exchanged_ = false;  // an exchange follows, so keys need not follow the partitions
  bool has_other_shards_ = false;
  std::vector<SeenKey> seen_;  // a sample of keys with their partitions, indexed by hash
  bool has_seen_no_key_ = false;
  bool has_seen_moved_key_ = false;
};

}  // namespace penstock::kafka
