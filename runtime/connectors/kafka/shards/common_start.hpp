// Makes all shards start at the same moment with "latest", although some may get their first copy much later.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/loop.hpp"

namespace penstock::kafka {

// The metadata of the commits below.
inline constexpr std::string_view kStartOfShards = "penstock start";

struct CommonStart {
  std::string topic;
  std::int32_t partitions = 0;
  std::int64_t time = 0;  // see Share::start()
};

// Commits a start for each partition of the topic that has no commit, also for those of other shards. That is its end, or its first
// message since `start.time`. Offsets come first, because the timestamps of messages may be those of old events. It blocks, and returns
// only errors that are worth a retry.
rd_kafka_resp_err_t commit_common_start(rd_kafka_t* client, const CommonStart& start, Duration timeout,
                                        std::vector<std::string>& notices);

}  // namespace penstock::kafka
