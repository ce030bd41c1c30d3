// Copies a message of librdkafka into the KafkaMessage that from_kafka() emits. Kafka's timestamps are in milliseconds,
// but a time_point counts nanoseconds in 64 bits, and so ends in the year 2262. A message whose timestamp is missing or
// out of range gets the time 1970-01-01.
#include "runtime/connectors/kafka/message.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "penstock/log.hpp"

namespace penstock::kafka {
namespace {

constexpr std::int64_t kNoTimestamp = -1;
constexpr std::int64_t kLatestTimestamp = 9'214'646'400'000;  // the beginning of 2262, in milliseconds

std::vector<KafkaHeader> headers_of(const rd_kafka_message_t& message) {
  std::vector<KafkaHeader> headers;
  rd_kafka_headers_t* all = nullptr;
  if (rd_kafka_message_headers(&message, &all) != RD_KAFKA_RESP_ERR_NO_ERROR) return headers;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0; rd_kafka_header_get_all(all, i, &name, &value, &size) == 0; ++i) {
    headers.push_back({name, {}});
    if (value != nullptr) headers.back().value.emplace(static_cast<const char*>(value), size);
  }
  return headers;
}

// Warns of a timestamp that a time_point cannot hold, at most once a minute in the whole process.
void warn_of_timestamp(const KafkaMessage& message, std::int64_t timestamp) {
  static std::atomic<std::chrono::steady_clock::time_point> next_warning{};
  const auto now = std::chrono::steady_clock::now();
  if (now < next_warning.load()) return;
  next_warning = now + std::chrono::minutes(1);
  detail::log(
      LogLevel::kWarning, "kafka",
      "the message at offset " + std::to_string(message.offset) + " of partition " + std::to_string(message.partition) +
          " of " + message.topic + " has the timestamp " + std::to_string(timestamp) +
          ", which is out of range. Such messages get the time 1970-01-01. Their producer must give milliseconds");
}

}  // namespace

KafkaMessage message_of(const rd_kafka_message_t& message) {
  KafkaMessage made{.topic = rd_kafka_topic_name(message.rkt),
                    .partition = message.partition,
                    .offset = message.offset,
                    .tombstone = message.payload == nullptr,
                    .headers = headers_of(message)};
  const std::int64_t timestamp = rd_kafka_message_timestamp(&message, nullptr);
  if (timestamp >= kLatestTimestamp || timestamp <= -kLatestTimestamp) {
    warn_of_timestamp(made, timestamp);
  } else if (timestamp != kNoTimestamp) {
    made.timestamp = std::chrono::system_clock::time_point(std::chrono::milliseconds(timestamp));
  }
  if (message.key != nullptr) made.key.emplace(static_cast<const char*>(message.key), message.key_len);
  if (message.payload != nullptr) made.value.assign(static_cast<const char*>(message.payload), message.len);
  return made;
}

// Lets a timestamp that is out of range overflow, as version 0.2.0 does. The MessageComparer needs that to recognise
// the checksums in the state files of that version.
KafkaMessage message_with_wrapped_time(const rd_kafka_message_t& message) {
  KafkaMessage made = message_of(message);
  const std::uint64_t nanoseconds =
      static_cast<std::uint64_t>(rd_kafka_message_timestamp(&message, nullptr)) * 1'000'000;
  made.timestamp =
      std::chrono::system_clock::time_point(std::chrono::nanoseconds(static_cast<std::int64_t>(nanoseconds)));
  return made;
}

}  // namespace penstock::kafka
