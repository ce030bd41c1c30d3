// The producer behind to_kafka(), without the headers of librdkafka.
#pragma once

#include <chrono>
#include <cstdint>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/connectors/kafka_message.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

struct KafkaSinkSetup;

// Learns whether a record was delivered. Destroyed without a call if the producer is destroyed first.
class KafkaDelivery {
 public:
  virtual ~KafkaDelivery() = default;
  virtual void over(std::exception_ptr error) = 0;  // called once; null means delivered
};

// A record. The strings must stay valid until the delivery has ended.
struct KafkaPayload {
  std::optional<std::string_view> key = {};
  std::optional<std::string_view> value;  // empty means null
  std::optional<std::int32_t> partition = {};
  const std::vector<KafkaHeader>* headers = nullptr;
  std::optional<std::chrono::system_clock::time_point> timestamp = {};
  bool can_have_key = true;
};

inline KafkaPayload payload_of(const std::string& value) { return {.value = value, .can_have_key = false}; }
inline KafkaPayload payload_of(const KafkaRecord& record) {
  KafkaPayload payload{.partition = record.partition, .timestamp = record.timestamp};
  if (record.key) payload.key = *record.key;
  if (!record.tombstone) payload.value = record.value;
  if (!record.headers.empty()) payload.headers = &record.headers;
  return payload;
}

// Use it on the loop's thread only.
class KafkaProducer {
 public:
  // Throws Error if librdkafka refuses the combination of options. `graph` gets the errors that belong to no record.
  static std::shared_ptr<KafkaProducer> create(std::shared_ptr<const KafkaSinkSetup> setup, std::shared_ptr<Loop> loop,
                                               Shared<Graph> graph);
  virtual ~KafkaProducer() = default;

  virtual void send(const KafkaPayload& payload, std::unique_ptr<KafkaDelivery> delivery) = 0;
  // The stream has ended. From now on, records fail instead of waiting if the brokers refuse the login.
  virtual void end() = 0;
};

}  // namespace penstock::detail
