// Questions to the brokers. The functions block.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "runtime/connectors/kafka/configuration.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"
#include "runtime/state/health_probe.hpp"

namespace penstock::kafka {

struct ConsumerSetup;

using TopicHandle = std::unique_ptr<rd_kafka_topic_t, Destroy<rd_kafka_topic_destroy>>;
using Metadata = std::unique_ptr<const rd_kafka_metadata_t, Destroy<rd_kafka_metadata_destroy>>;
using SharedClient = std::shared_ptr<rd_kafka_t>;

// A second client of a source. A broker answers the requests of a connection in order, so on the consumer's own client
// each question would wait for a fetch. Throws Error.
SharedClient make_lookup_client(const ConsumerSetup& setup);

// Asks for one topic. If `topic` is null, it asks for the topics that have a handle, or for all topics of the cluster.
rd_kafka_resp_err_t ask_for_metadata(rd_kafka_t* client, rd_kafka_topic_t* topic, Duration timeout, Metadata& answer,
                                     bool wants_all_topics = false);

struct TopicSize {
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::int32_t partitions = 0;  // 0 exactly if there is an error
};
TopicSize size_in(const rd_kafka_metadata_t& metadata, const std::string& topic);

// Empty if the brokers do not tell the settings of the topic.
Settings ask_for_settings(rd_kafka_t* client, const std::string& topic, Duration timeout);

// Only its probe blocks.
std::shared_ptr<detail::HealthProbe> make_reach(const char* call, const std::string& brokers, const Settings& users,
                                                const KafkaTokenSource& oauth_token);

// `which`: RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END. The result lacks the partitions that got no answer.
std::map<PartitionKey, std::int64_t> ask_for_bounds(rd_kafka_t* client, const std::set<PartitionKey>& partitions,
                                                    std::int64_t which, Duration timeout);

inline int timeout_in_ms(Duration timeout) { return milliseconds_until(TimePoint(timeout), TimePoint()); }

}  // namespace penstock::kafka
