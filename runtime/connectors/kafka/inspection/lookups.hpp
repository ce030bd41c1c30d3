// Wraps the requests with which sources and sinks ask the brokers about topics: their partitions, settings and offsets.
// The functions that begin with ask_ block until an answer or their timeout.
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

using Metadata = std::unique_ptr<const rd_kafka_metadata_t, Destroy<rd_kafka_metadata_destroy>>;
using SharedClient = std::shared_ptr<rd_kafka_t>;

// Creates a second client for the questions of a source. A broker answers the requests of a connection in order, so on
// the consumer's own client each question would wait for a fetch. Throws Error.
SharedClient make_lookup_client(const ConsumerSetup& setup);

// Asks for the partitions and leaders of one topic. If `topic` is null, it asks for the topics for which the client has
// a TopicHandle, or with `wants_all_topics` for all topics of the cluster.
rd_kafka_resp_err_t ask_for_metadata(rd_kafka_t* client, rd_kafka_topic_t* topic, Duration timeout, Metadata& answer,
                                     bool wants_all_topics = false);

// Holds the number of partitions of a topic, or the error that the brokers have given instead.
struct TopicSize {
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::int32_t partitions = 0;  // 0 exactly if there is an error
};
TopicSize size_in(const rd_kafka_metadata_t& metadata, const std::string& topic);

// Returns the configuration of a topic, which is empty if the brokers do not tell it.
Settings ask_for_settings(rd_kafka_t* client, const std::string& topic, Duration timeout);

// Returns a HealthProbe that logs in with a new client and asks for metadata. This function does not block, but the
// probe does. It tests whether the brokers can be reached. `call` begins error messages, and `users` has the user's
// settings for librdkafka.
std::shared_ptr<detail::HealthProbe> make_health_probe(const char* call, const std::string& brokers,
                                                       const Settings& users, const KafkaTokenSource& oauth_token);

// Returns the first offsets of the partitions if `which` is RD_KAFKA_OFFSET_BEGINNING, or their ends if it is
// RD_KAFKA_OFFSET_END. The result lacks the partitions that got no answer.
std::map<PartitionKey, std::int64_t> ask_for_bounds(rd_kafka_t* client, const std::set<PartitionKey>& partitions,
                                                    std::int64_t which, Duration timeout);

inline int timeout_in_ms(Duration timeout) { return milliseconds_until(TimePoint(timeout), TimePoint()); }

}  // namespace penstock::kafka
