// Makes all shards of a job begin a topic at the same moment if auto_offset_reset is "latest". Otherwise each shard
// would begin at the ends that it finds, and one whose process starts an hour later would skip that hour.
//
// So the first shard to start commits an offset to the consumer group for every partition, and the other shards
// continue at these commits. The PartitionFinder calls this for a topic without saved offsets.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/loop.hpp"

namespace penstock::kafka {

// The commits of commit_common_start() have this metadata.
inline constexpr std::string_view kStartOfShards = "penstock start";

struct CommonStart {
  std::string topic;
  std::int32_t partitions = 0;  // the number of partitions of the topic
  std::int64_t time = 0;        // when the first shard began, in milliseconds since 1970; 0 if unknown
};

// Commits a start for each partition of the topic that has no commit, also for those of other shards. The start is:
// - the partition's first offset, if other partitions have such a commit already, because it was then added later;
// - otherwise its first message since `start.time`, if that time is more than 10 s ago and there is such a message;
// - otherwise its end. This is the usual case, and is more reliable, because timestamps may be those of old events.
//
// The function blocks. It returns the errors after which the caller should try again. If the brokers refuse the commit,
// it only adds a text to `notices`.
rd_kafka_resp_err_t commit_common_start(rd_kafka_t* client, const CommonStart& start, Duration timeout,
                                        std::vector<std::string>& notices);

}  // namespace penstock::kafka
