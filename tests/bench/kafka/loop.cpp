// kafka_loop BROKERS GROUP minutes|each loop|bare: the first two jobs of jobs.cpp as a plain loop with librdkafka and
// simdjson. It commits the offsets that it has read, so a crash would lose its open windows. With `bare`, it only
// fetches the messages, and for `each` sends a constant record. No program that uses librdkafka can save that part of
// the time.
#include <simdjson.h>

#include <algorithm>
#include <iostream>
#include <unordered_map>
#include <vector>

#include "readings.hpp"

namespace {

using namespace readings;
using Message = std::unique_ptr<rd_kafka_message_t, decltype(&rd_kafka_message_destroy)>;

// Adds up the watts for each site and minute, with a watermark for each partition.
class Minutes {
 public:
  // Returns the total of the results that it has written.
  std::int64_t add(std::int32_t partition, std::int64_t ms, std::string_view site, std::int64_t watts, Writer& out) {
    open_[ms / kMinuteMs][std::string(site)] += watts;
    std::int64_t& reached = reached_[static_cast<std::size_t>(partition)];
    if (ms / kMinuteMs <= reached) return 0;
    reached = ms / kMinuteMs;
    std::int64_t total = 0;
    for (; open_.begin()->first < std::ranges::min(reached_); open_.erase(open_.begin())) {
      for (const auto& [key, sum] : open_.begin()->second) {
        out.write(key, R"({"start":)" + std::to_string(open_.begin()->first * kMinuteMs) + R"(,"key":")" + key +
                           R"(","value":)" + std::to_string(sum) + "}");
        total += sum;
      }
    }
    return total;
  }

 private:
  std::map<std::int64_t, std::unordered_map<std::string, std::int64_t>> open_;
  std::array<std::int64_t, kPartitions> reached_{};
};

void subscribe(rd_kafka_t* consumer) {
  rd_kafka_poll_set_consumer(consumer);
  rd_kafka_topic_partition_list_t* const topics = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(topics, kTopic, RD_KAFKA_PARTITION_UA);
  rd_kafka_subscribe(consumer, topics);
  rd_kafka_topic_partition_list_destroy(topics);
}

void pass_messages(rd_kafka_t* consumer, Writer* out) {
  for (std::int64_t left = kCount; left > 0;) {
    const Message message(rd_kafka_consumer_poll(consumer, -1), rd_kafka_message_destroy);
    if (!message || message->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    --left;
    if (out != nullptr) out->write("sensor", R"({"number":123456,"joules":1234})");
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  const std::vector<std::string> words(argv + 1, argv + argc);
  const bool has_windows = words[2] == "minutes";
  std::int64_t left = total_watts();
  const double begin = cpu_seconds();
  const Client in = make_client(
      RD_KAFKA_CONSUMER, {{"bootstrap.servers", words[0]}, {"group.id", words[1]}, {"auto.offset.reset", "earliest"}});
  Writer out(kResults, {{"bootstrap.servers", words[0]}, {"enable.idempotence", "true"}});
  subscribe(in.get());
  if (words.back() == "bare") {
    pass_messages(in.get(), has_windows ? nullptr : &out);
    left = 0;
  }
  simdjson::dom::parser parser;
  Minutes minutes;
  while (left > 0) {
    const Message message(rd_kafka_consumer_poll(in.get(), -1), rd_kafka_message_destroy);
    if (!message || message->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    const simdjson::dom::element reading = parser.parse(static_cast<const char*>(message->payload), message->len);
    const std::int64_t watts = reading["watts"];
    if (has_windows) {
      left -= minutes.add(message->partition, reading["ms"], reading["site"], watts, out);
    } else {
      const std::int64_t number = reading["number"];
      out.write(reading["sensor"],
                R"({"number":)" + std::to_string(number) + R"(,"joules":)" + std::to_string(2 * watts) + "}");
      left -= watts;
    }
  }
  out.flush();
  std::cout << (cpu_seconds() - begin) / kCount * 1e9 << '\n';
  return left == 0 ? 0 : 1;
}
