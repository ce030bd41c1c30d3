// The partitions that a source reads, and the signs that keys do not follow them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "penstock/connectors/kafka_message.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/saved_state.hpp"
#include "penstock/shard.hpp"

namespace penstock::kafka {

// The numbers of the shard's partitions, in a topic that has so many.
std::vector<std::int32_t> partitions_of(Shard shard, std::int32_t partitions);

// Whether saves() loads the state of a former shard, and the partition has moved to another one than this.
bool has_moved_away(const SavedState& saved, std::int32_t partition);

// It outlives stop(). Use it on the loop's thread. Each check returns a warning only once, and otherwise an empty text.
class Share {
 public:
  explicit Share(Shard own) : shard_(own) {}

  // Learns the shard that persist() has taken. It saves nothing.
  void learn(SavedState& saved);
  // Saves a count, the name and the number of partitions of each topic, and start().
  void saves(SavedState& saved);
  Shard shard() const { return shard_; }
  bool is_whole() const { return shard_.count == 1; }

  // Whether the other shards of the graph read the same partitions.
  bool is_read_by_all() const { return is_whole() && has_other_shards_; }
  // When the first shard began, in milliseconds since 1970. 0 if that is unknown.
  std::int64_t start() const { return start_; }

  std::string check_key(const KafkaMessage& message);
  std::string check_size(const std::string& topic, std::int32_t partitions);

 private:
  static constexpr std::size_t kRememberedKeys = 4096;

  struct SeenKey {
    std::size_t hash = SIZE_MAX;  // with its topic
    std::int32_t partition = 0;
  };
  // The sources of a persisted graph share them, because a join may follow.
  struct Sizes {
    detail::Mutex mutex;
    std::map<std::string, std::int32_t> of_topic PENSTOCK_GUARDED_BY(mutex);
  };

  Shard shard_;
  std::shared_ptr<Sizes> sizes_ = std::make_shared<Sizes>();
  std::map<std::string, std::int32_t> last_sizes_;  // also of earlier runs
  std::int64_t start_ = 0;
  bool is_exchanged_ = false;  // so keys need not follow the partitions
  bool has_other_shards_ = false;
  std::vector<SeenKey> seen_;
  bool has_seen_no_key_ = false;
  bool has_seen_moved_key_ = false;
};

}  // namespace penstock::kafka
