// KafkaMessage, KafkaRecord: the messages that from_kafka() emits and to_kafka() writes.
//
// All these types can be encoded, so they can be scattered to workers.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace penstock {

// A header of a Kafka message.
struct KafkaHeader {
  std::string name;
  // Empty means null.
  std::optional<std::string> value = {};

  friend bool operator==(const KafkaHeader&, const KafkaHeader&) = default;
};

// A message that from_kafka() has read.
struct KafkaMessage {
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  // Set by the producer or by the broker, depending on the topic. 1970-01-01 if the message has none, or one outside of
  // the years 1678 to 2261. The log reports the latter.
  std::chrono::system_clock::time_point timestamp = {};
  std::optional<std::string> key = {};
  std::string value;
  // Whether the value is null. This deletes the key from a compacted topic.
  bool tombstone = false;
  std::vector<KafkaHeader> headers = {};
};

// A message for to_kafka() to write.
struct KafkaRecord {
  std::optional<std::string> key = {};
  std::string value;
  // Default: chosen by the key. Without a key, it is random.
  std::optional<std::int32_t> partition = {};
  // Writes null instead of the value. This deletes the key from a compacted topic.
  bool tombstone = false;
  std::vector<KafkaHeader> headers = {};
  // The time of the event, such as the timestamp of a KafkaMessage. Default: the time at which the record is sent.
  // The time 0 is written as a missing timestamp, which from_kafka() reads as 0.
  std::optional<std::chrono::system_clock::time_point> timestamp = {};
};

}  // namespace penstock
