// kafka_jobs BROKERS NAME JOB alone|persist|scatter: runs one job, and prints its figure. NAME is the group and the state file.
// It uses only calls that released versions have, so that they can be compared.
//
//   minutes       writes the total of each site and minute, and prints the CPU nanoseconds for each message
//   each          writes a result for each message, and prints the same
//   second, day   prints the bytes of the heap for each message, once all are in windows of that length
//   latency       gets 1,000 messages per second, and prints the median microseconds from the producer to the sink
#include <malloc.h>

#include <algorithm>
#include <future>
#include <iostream>
#include <penstock/connectors/from_kafka.hpp>
#include <penstock/connectors/to_kafka.hpp>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <thread>
#include <vector>

#include "readings.hpp"

namespace {

using namespace readings;
using namespace std::chrono_literals;
using penstock::KafkaMessage;
using Clock = std::chrono::steady_clock;

struct Energy {
  std::int64_t number;
  std::int64_t joules;
};
struct Output {
  penstock::KafkaRecord record;
  std::int64_t watts;
};

Reading reading_of(const KafkaMessage& message) { return penstock::parse_json<Reading>(message.value); }
auto time_of(const Reading& reading) {
  return std::chrono::sys_time<std::chrono::milliseconds>(std::chrono::milliseconds(reading.ms));
}
Output output_of_reading(const Reading& reading) {
  return {{.key = reading.sensor, .value = penstock::to_json(Energy{reading.number, 2 * reading.watts})},
          reading.watts};
}
Output output_of_minute(const penstock::KeyedWindowResult<std::string, std::int64_t>& minute) {
  return {{.key = minute.key, .value = penstock::to_json(minute)}, minute.value};
}
std::int64_t sent_at(const KafkaMessage& message) { return std::stoll(message.value); }

// Has the arguments of the program, and a function for each kind of figure.
struct Bench {
  // Applies the functions of `nodes` in this process, or on workers.
  template <class Nodes>
  auto apply(const penstock::Stream<KafkaMessage>& messages, Nodes nodes) const
      -> decltype(nodes(messages.scatter()).gather()) {
    if (mode != "scatter") return nodes(messages);
    const auto client = penstock::Client::local({.workers = 2, .dashboard = false});
    client.wait_for_workers(2);
    return nodes(messages.scatter(client)).gather();
  }

  double cpu_time() const {
    std::int64_t left = total_watts();
    std::promise<void> complete;
    const auto source = penstock::from_kafka({kTopic}, {.brokers = brokers, .group = name}).named("readings");
    const auto totals = [](const auto& messages) {
      return messages.map(reading_of)
          .event_time(time_of)
          .tumbling(1min)
          .by(&Reading::site)
          .sum(&Reading::watts)
          .named("sums");
    };
    const auto energies = [](const auto& messages) { return messages.map(reading_of).map(output_of_reading); };
    const auto outputs = job == "minutes" ? apply(source, totals).map(output_of_minute) : apply(source, energies);
    const auto count = [&](Output output) {
      left -= output.watts;
      if (left == 0 && output.watts > 0) complete.set_value();
      return std::move(output.record);
    };
    outputs.map(count)
        .pipe(penstock::to_kafka(kResults, {.brokers = brokers, .exactly_once = mode == "persist"}))
        .named("out");
    if (mode == "persist") source.persist(name + ".db", {.every = 1s});
    const double begin = cpu_seconds();
    source.start();
    complete.get_future().get();
    source.stop();
    source.close();
    if (left != 0) throw penstock::Error("the total of the results is wrong");
    return (cpu_seconds() - begin) / kCount * 1e9;
  }

  double heap() const {
    std::int64_t left = kCount;
    std::promise<std::size_t> bytes;
    const auto source = penstock::from_kafka({kTopic}, {.brokers = brokers, .group = name});
    const auto timed =
        source.map(reading_of).filter([](const Reading& each) { return each.watts > 0; }).event_time(time_of);
    timed.tumbling(job == "day" ? 86'400s : 1s).by(&Reading::site).count().sink([](const auto& /*result*/) {});
    timed.sink([&](const Reading& /*reading*/) {
      if (--left == 0) bytes.set_value(mallinfo2().uordblks + mallinfo2().hblkhd);
    });
    source.start();
    const auto figure = static_cast<double>(bytes.get_future().get()) / kCount;
    source.stop();
    source.close();
    return figure;
  }

  double latency() const {
    constexpr std::size_t kSamples = 3000;
    Writer writer(kResults, {{"bootstrap.servers", brokers}, {"linger.ms", "0"}, {"socket.nagle.disable", "true"}});
    std::vector<Clock::duration> latencies;
    std::atomic<bool> has_enough = false;
    // The mock answers a waiting fetch only when its time is up.
    const auto source = penstock::from_kafka(
        {kResults},
        {.brokers = brokers, .group = name, .auto_offset_reset = "latest", .config = {{"fetch.wait.max.ms", "1"}}});
    apply(source, [](const auto& messages) { return messages.map(sent_at); }).sink([&](std::int64_t sent) {
      latencies.push_back(Clock::now().time_since_epoch() - Clock::duration(sent));
      has_enough = latencies.size() >= kSamples;
    });
    source.start();
    for (Clock::time_point due = Clock::now(); !has_enough; due += 1ms) {
      std::this_thread::sleep_until(due);
      writer.write("key", std::to_string(Clock::now().time_since_epoch().count()));
    }
    source.stop();
    source.close();
    std::ranges::sort(latencies);
    return std::chrono::duration<double, std::micro>(latencies[latencies.size() / 2]).count();
  }

  std::string brokers;
  std::string name;
  std::string job;
  std::string mode;
};

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 5) return 2;
  const Bench bench{argv[1], argv[2], argv[3], argv[4]};
  if (bench.job == "latency") {
    std::cout << bench.latency() << '\n';
  } else if (bench.job == "second" || bench.job == "day") {
    std::cout << bench.heap() << '\n';
  } else {
    std::cout << bench.cpu_time() << '\n';
  }
}
