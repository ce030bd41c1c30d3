// Asks Kafka's brokers for the partitions, settings and offsets of topics, and creates the separate client through
// which a source asks. These functions hide the lists, queues and events that librdkafka needs for each request.
#include "runtime/connectors/kafka/inspection/lookups.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "runtime/connectors/kafka/consumer_setup.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"
#include "runtime/connectors/kafka/teardown.hpp"

namespace penstock::kafka {

SharedClient make_lookup_client(const ConsumerSetup& setup) {
  ConsumerSetup own = setup;
  // If a wanted message is gone, this client must report that, instead of moving to another offset.
  own.options.auto_offset_reset = "error";
  Conf conf = own.configure();
  // This client reads single messages, and only from leaders, because a follower may lack the last one.
  Settings settings = {{"enable.partition.eof", "true"},
                       {"max.partition.fetch.bytes", "16384"},
                       {"fetch.wait.max.ms", "10"},
                       {"fetch.min.bytes", "1"},
                       {"client.rack", ""}};
  // With read_committed, a partition would seem to end at an open transaction, although messages wait after it.
  settings["isolation.level"] = "read_uncommitted";
  // After an outage, this client should know of new partitions before the consumer gets messages.
  constexpr long kLongestPauseMs = 1000;
  for (const char* key : {"reconnect.backoff.ms", "reconnect.backoff.max.ms"})
    settings[key] = std::to_string(std::min(number_of(conf, key), kLongestPauseMs));
  for (const auto& [key, value] : settings) rd_kafka_conf_set(conf.get(), key.c_str(), value.c_str(), nullptr, 0);
  rd_kafka_conf_set_events(conf.get(), 0);
  rd_kafka_conf_set_log_cb(conf.get(), nullptr);  // the consumer reports the errors of connections
  rd_kafka_t* const client = make_client(setup.call, RD_KAFKA_CONSUMER, std::move(conf));
  rd_kafka_poll_set_consumer(client);
  return {client, destroy_consumer};
}

rd_kafka_resp_err_t ask_for_metadata(rd_kafka_t* client, rd_kafka_topic_t* topic, Duration timeout, Metadata& answer,
                                     bool wants_all_topics) {
  const rd_kafka_metadata_t* metadata = nullptr;
  const auto failed = rd_kafka_metadata(client, wants_all_topics ? 1 : 0, topic, &metadata, timeout_in_ms(timeout));
  answer.reset(metadata);
  return failed;
}

TopicSize size_in(const rd_kafka_metadata_t& metadata, const std::string& topic) {
  for (int i = 0; i < metadata.topic_cnt; ++i) {
    const rd_kafka_metadata_topic_t& found = metadata.topics[i];
    if (topic != found.topic) continue;
    if (found.err != RD_KAFKA_RESP_ERR_NO_ERROR) return {.error = found.err};
    if (found.partition_cnt == 0) return {.error = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE};
    return {.partitions = found.partition_cnt};
  }
  return {.error = RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC};
}

Settings ask_for_settings(rd_kafka_t* client, const std::string& topic, Duration timeout) {
  const Queue replies(rd_kafka_queue_new(client));
  rd_kafka_ConfigResource_t* resource = rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic.c_str());
  rd_kafka_DescribeConfigs(client, &resource, 1, nullptr, replies.get());
  rd_kafka_ConfigResource_destroy(resource);
  const Event reply(rd_kafka_queue_poll(replies.get(), timeout_in_ms(timeout)));
  Settings settings;
  if (!reply || rd_kafka_event_error(reply.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) return settings;
  std::size_t count = 0;
  const auto* const resources =
      rd_kafka_DescribeConfigs_result_resources(rd_kafka_event_DescribeConfigs_result(reply.get()), &count);
  if (count == 0) return settings;
  const auto* const entries = rd_kafka_ConfigResource_configs(resources[0], &count);
  for (const rd_kafka_ConfigEntry_t* entry : std::span(entries, count)) {
    if (const char* const value = rd_kafka_ConfigEntry_value(entry)) settings[rd_kafka_ConfigEntry_name(entry)] = value;
  }
  return settings;
}

std::shared_ptr<detail::HealthProbe> make_health_probe(const char* call, const std::string& brokers,
                                                       const Settings& users, const KafkaTokenSource& oauth_token) {
  return std::make_shared<detail::HealthProbe>([call, brokers, users, oauth_token] {
    Conf conf = Connection{call, brokers, {}, oauth_token}.configure({}, {}, users);
    rd_kafka_conf_set_log_cb(conf.get(), nullptr);
    const std::unique_ptr<rd_kafka_t, Destroy<rd_kafka_destroy>> client(
        make_client(call, RD_KAFKA_PRODUCER, std::move(conf)));
    Metadata ignored;
    if (const auto failed = ask_for_metadata(client.get(), nullptr, detail::HealthProbe::kLongestProbe, ignored))
      throw Unavailable(std::string(call) + ": no broker of " + brokers +
                        " answers and accepts the login: " + text_of(failed));
  });
}

// This uses the request for the offsets at given times, because Kafka's protocol treats the constants for the beginning
// and the end as special timestamps.
std::map<PartitionKey, std::int64_t> ask_for_bounds(rd_kafka_t* client, const std::set<PartitionKey>& partitions,
                                                    std::int64_t which, Duration timeout) {
  const PartitionList list = list_of(partitions, which);
  std::map<PartitionKey, std::int64_t> bounds;
  if (rd_kafka_offsets_for_times(client, list.get(), timeout_in_ms(timeout)) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return bounds;
  each(list.get(), [&](const rd_kafka_topic_partition_t& part) {
    if (part.err == RD_KAFKA_RESP_ERR_NO_ERROR && part.offset >= 0) bounds[{part.topic, part.partition}] = part.offset;
  });
  return bounds;
}

}  // namespace penstock::kafka
