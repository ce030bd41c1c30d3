// Runs librdkafka's mock cluster with a topic of readings. It prints its address, and ends with its standard input.
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>

#include <iostream>
#include <limits>

#include "readings.hpp"

int main() {
  using namespace readings;
  const Client owner = make_client(RD_KAFKA_PRODUCER, {});
  rd_kafka_mock_cluster_t* const cluster = rd_kafka_mock_cluster_new(owner.get(), 1);
  rd_kafka_mock_topic_create(cluster, kTopic, kPartitions, 1);
  rd_kafka_mock_topic_create(cluster, kResults, 1, 1);
  const std::string address = rd_kafka_mock_cluster_bootstraps(cluster);
  {
    Writer writer(kTopic, {{"bootstrap.servers", address}, {"linger.ms", "100"}, {"batch.num.messages", "2000"}});
    for (std::int64_t number = 0; number < kCount + kPartitions; ++number) {
      const std::string sensor = "sensor-" + std::to_string(number % 800);
      const std::int64_t ms = number < kCount ? kFirstMs + 2 * number : kLaterDayMs;
      writer.write(sensor,
                   R"({"number":)" + std::to_string(number) + R"(,"ms":)" + std::to_string(ms) + R"(,"sensor":")" +
                       sensor + R"(","site":"hall )" + std::to_string(number % 20) + R"(","watts":)" +
                       std::to_string(number < kCount ? watts_of(number) : 0) + "}",
                   static_cast<std::int32_t>(number % kPartitions));
    }
    writer.flush();
  }
  std::cout << address << '\n' << std::flush;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  rd_kafka_mock_cluster_destroy(cluster);
}
