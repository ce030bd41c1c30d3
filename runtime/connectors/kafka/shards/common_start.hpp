// Makes all shards start at the same moment with auto_offset_reset "latest", although some may get their first copy
// much later. The first shard to start commits an offset for every partition, and the others find it there.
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
  std::int32_t partitions = 0;
  std::int64_t time = 0;  // when the first shard began: see Share::start()
};

// Commits a start for each partition of the topic that has no commit, also for those of other shards. That start is the
// partition's end, or its first message since `start.time`. Ends are preferred, because the timestamps of messages may
// be those of old events. A partition that was added after the first shard started begins at its first offset. The
// function blocks, and returns only errors that are worth a retry.
rd_kafka_resp_err_t commit_common_start(rd_kafka_t* client, const CommonStart& start, Duration timeout,
                                        std::vector<std::string>& notices);

}  // namespace penstock::kafka
