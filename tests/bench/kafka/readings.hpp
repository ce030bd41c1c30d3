// The input of the Kafka benchmark, and the helpers that its programs share.
#pragma once

#include <librdkafka/rdkafka.h>

#include <array>
#include <cstdint>
#include <ctime>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace readings {

// The mock cluster keeps only 5 MB of each partition.
inline constexpr int kPartitions = 16;
inline constexpr std::int64_t kCount = 400'000;
inline constexpr const char* kTopic = "readings";
inline constexpr const char* kResults = "results";
// The readings are 2 ms apart. After them, each partition has one of a later day, which closes all windows.
inline constexpr std::int64_t kFirstMs = 1'700'000'000'000;
inline constexpr std::int64_t kLaterDayMs = kFirstMs + 200'000'000;
inline constexpr std::int64_t kMinuteMs = 60'000;

struct Reading {
  std::int64_t number = 0;
  std::int64_t ms = 0;
  std::string sensor;
  std::string site;
  std::int64_t watts = 0;
};

inline std::int64_t watts_of(std::int64_t number) { return 1 + number * 7919 % 2000; }

// Each job must have written results for this total when it ends.
inline std::int64_t total_watts() {
  std::int64_t total = 0;
  for (std::int64_t number = 0; number < kCount; ++number) total += watts_of(number);
  return total;
}

inline double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

using Client = std::unique_ptr<rd_kafka_t, decltype(&rd_kafka_destroy)>;

inline Client make_client(rd_kafka_type_t type, const std::map<std::string, std::string>& settings) {
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  std::array<char, 256> error{};
  rd_kafka_conf_set(conf, "log_level", "0", nullptr, 0);
  for (const auto& [name, value] : settings) rd_kafka_conf_set(conf, name.c_str(), value.c_str(), nullptr, 0);
  Client client(rd_kafka_new(type, conf, error.data(), error.size()), rd_kafka_destroy);
  if (!client) throw std::runtime_error(error.data());
  return client;
}

// Writes copies of messages to one topic, and waits while librdkafka's queue is full.
class Writer {
 public:
  Writer(const std::string& topic, const std::map<std::string, std::string>& settings)
      : client_(make_client(RD_KAFKA_PRODUCER, settings)),
        topic_(rd_kafka_topic_new(client_.get(), topic.c_str(), nullptr), rd_kafka_topic_destroy) {}

  void write(std::string_view key, std::string value, std::int32_t partition = RD_KAFKA_PARTITION_UA) {
    while (rd_kafka_produce(topic_.get(), partition, RD_KAFKA_MSG_F_COPY, value.data(), value.size(), key.data(),
                            key.size(), nullptr) != 0) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) throw std::runtime_error("a message was refused");
      rd_kafka_poll(client_.get(), 10);
    }
  }
  void flush() { rd_kafka_flush(client_.get(), -1); }

 private:
  Client client_;
  std::unique_ptr<rd_kafka_topic_t, decltype(&rd_kafka_topic_destroy)> topic_;
};

}  // namespace readings
