// Settings of librdkafka, and owners for its objects.
#pragma once

#include <librdkafka/rdkafka.h>

#include <map>
#include <memory>
#include <string>

#include "penstock/connectors/kafka_token.hpp"
#include "penstock/reconnect.hpp"

namespace penstock::kafka {

template <auto kDestroy>
struct Destroy {
  void operator()(auto* object) const { kDestroy(object); }
};
using Queue = std::unique_ptr<rd_kafka_queue_t, Destroy<rd_kafka_queue_destroy>>;
using Event = std::unique_ptr<rd_kafka_event_t, Destroy<rd_kafka_event_destroy>>;
using TopicHandle = std::unique_ptr<rd_kafka_topic_t, Destroy<rd_kafka_topic_destroy>>;
using Message = std::unique_ptr<rd_kafka_message_t, Destroy<rd_kafka_message_destroy>>;
using OwnedError = std::unique_ptr<rd_kafka_error_t, Destroy<rd_kafka_error_destroy>>;
using PartitionList = std::unique_ptr<rd_kafka_topic_partition_list_t, Destroy<rd_kafka_topic_partition_list_destroy>>;

// Everything that a client is created from.
struct Conf {
  rd_kafka_conf_t* get() const { return settings.get(); }
  Conf copy() const { return {decltype(settings)(rd_kafka_conf_dup(get())), oauth_token}; }

  std::unique_ptr<rd_kafka_conf_t, Destroy<rd_kafka_conf_destroy>> settings;
  KafkaTokenSource oauth_token;
};

using Settings = std::map<std::string, std::string>;

// Whether the user has turned on the log of librdkafka.
bool wants_log(const Settings& users);
// Masks the passwords and keys of the settings in a text of librdkafka or of a broker.
std::string without_secrets(std::string text, const Settings& users);
// The value of a setting that is a number.
long number_of(const Conf& conf, const char* key);

// The common options of consumers and producers.
struct Connection {
  const char* call;
  std::string brokers;
  ReconnectOptions reconnect;
  KafkaTokenSource oauth_token;

  // Combines the settings of this connection with `fixed`, `preset` and the user's own. The user can change settings in
  // `preset`, but not those in `fixed`. Throws Error, with the name of the setting, if one is invalid.
  Conf configure(const Settings& fixed, const Settings& preset, const Settings& users) const;
};

// Creates a client of this type. Throws Error if librdkafka refuses the settings.
rd_kafka_t* make_client(const char* call, rd_kafka_type_t type, Conf conf);
// Throws the same errors as make_client(), for example for contradictory settings or missing files.
void try_client(const char* call, rd_kafka_type_t type, Conf conf);

std::string text_of(rd_kafka_resp_err_t error);

// The timeout for a blocking call. Never negative.
int milliseconds_until(TimePoint deadline, TimePoint now);

}  // namespace penstock::kafka
