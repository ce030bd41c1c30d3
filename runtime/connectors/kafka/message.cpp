// Reads the fields of a message of librdkafka that from_kafka() emits. Kafka's timestamps are in milliseconds,
// but a time_point counts nanoseconds in 64 bits, and so ends in the year 2262. A message whose timestamp is missing or
// out of range gets the time 1970-01-01.
#include "runtime/connectors/kafka/message.hpp"

#include <chrono>
#include <cstdint>
#include <string>

#include "penstock/detail/warning_limit.hpp"
#include "penstock/log.hpp"

namespace penstock::kafka {
namespace {

constexpr std::int64_t kLatestTimestamp = 9'214'646'400'000;  // the beginning of 2262, in milliseconds

// Warns of a timestamp that a time_point cannot hold, at most once a minute in the whole process.
void warn_of_timestamp(const rd_kafka_message_t& message, std::int64_t timestamp) {
  static constinit detail::WarningLimit limit(std::chrono::minutes{1});
  if (!limit.allows(std::chrono::steady_clock::now())) return;
  detail::log(
      LogLevel::kWarning, "kafka",
      "the message at offset " + std::to_string(message.offset) + " of partition " + std::to_string(message.partition) +
          " of " + rd_kafka_topic_name(message.rkt) + " has the timestamp " + std::to_string(timestamp) +
          ", which is out of range. Such messages get the time 1970-01-01. Their producer must give milliseconds");
}

}  // namespace

MessageView view_of(const rd_kafka_message_t& message) {
  MessageView view{.offset = message.offset};
  const std::int64_t timestamp = rd_kafka_message_timestamp(&message, nullptr);
  if (timestamp >= kLatestTimestamp || timestamp <= -kLatestTimestamp) {
    warn_of_timestamp(message, timestamp);
  } else if (timestamp != kNoTimestamp) {
    view.timestamp = std::chrono::system_clock::time_point(std::chrono::milliseconds(timestamp));
  }
  if (message.key != nullptr) view.key.emplace(static_cast<const char*>(message.key), message.key_len);
  if (message.payload != nullptr) view.value.emplace(static_cast<const char*>(message.payload), message.len);
  return view;
}

void pack_headers(const rd_kafka_message_t& message, std::string& packed) {
  packed.clear();
  rd_kafka_headers_t* all = nullptr;
  if (rd_kafka_message_headers(&message, &all) != RD_KAFKA_RESP_ERR_NO_ERROR) return;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0; rd_kafka_header_get_all(all, i, &name, &value, &size) == 0; ++i) {
    const std::string_view text(static_cast<const char*>(value), value != nullptr ? size : 0);
    append_header(name, value != nullptr ? std::optional(text) : std::nullopt, packed);
  }
}

// Lets a timestamp that is out of range overflow, as version 0.2.0 does. The MessageComparer needs that to recognise
// the checksums in the state files of that version.
MessageView view_with_wrapped_time(const rd_kafka_message_t& message) {
  MessageView made = view_of(message);
  const std::uint64_t nanoseconds =
      static_cast<std::uint64_t>(rd_kafka_message_timestamp(&message, nullptr)) * 1'000'000;
  made.timestamp =
      std::chrono::system_clock::time_point(std::chrono::nanoseconds(static_cast<std::int64_t>(nanoseconds)));
  return made;
}

}  // namespace penstock::kafka
