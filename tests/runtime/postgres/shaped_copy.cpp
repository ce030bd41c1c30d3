// A program for fitting_copies_test.py and server_answers_test.py. Its arguments have the form NAME=VALUE, and choose its graph.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <penstock/connectors/mqtt.hpp>
#include <penstock/connectors/to_tcp.hpp>
#include <penstock/dashboard.hpp>
#include <penstock/event_time.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <vector>

namespace {

using namespace std::chrono_literals;
using Lines = penstock::Stream<std::string>;

std::map<std::string, std::string> given;

bool has(const char* name) { return given.contains(name); }
int number(const char* name, int usual) { return has(name) ? std::stoi(given[name]) : usual; }
std::uint16_t port(const char* name) { return static_cast<std::uint16_t>(number(name, 0)); }
penstock::ReconnectOptions quickly() { return {.first_pause = 50ms, .longest_pause = 200ms}; }

// A line is "TIME KEY".
std::string key_of(const std::string& line) { return line.substr(line.find(' ') + 1); }
std::chrono::system_clock::time_point time_of(const std::string& line) {
  return std::chrono::system_clock::time_point(1s * std::stol(line));
}

Lines lines_of(const char* name) {
  return penstock::from_textfile(given[name], {.tail = has("tail"), .shard_by_folder = has("shards")}).named(name);
}

Lines source() {
  if (has("left")) return lines_of("left");
  return penstock::from_mqtt({"a", "b"}, {.host = "127.0.0.1",
                                          .port = port("from_mqtt"),
                                          .client_id = given["client_id"],
                                          .qos = number("qos", 1),
                                          .connect_timeout = 1s * number("patience", 600),
                                          .reconnect = quickly(),
                                          .durable = has("durable")})
      .named("in")
      .map(&penstock::MqttMessage::payload);
}

void add_nodes(const Lines& left, const Lines& right) {
  const auto end = [](const auto& stream, const char* name) { stream.named(name).sink([](const auto& /*result*/) {}); };
  end(left.accumulate(std::plus<>()), "total");
  end(right.accumulate(std::plus<>()), "right total");
  end(left.window(5).count(), "window");
  end(left.slice(0, 1000), "slice");
  end(left.partition(number("batch", 7)), "batch");
  if (has("throttle")) end(left.throttle(1s), "throttle");
  end(left.unique(), "unique");
  end(left.combine_latest(right), "pair");
  end(left.combine_latest(left.map(key_of)), "branches");
  end(left.event_time(time_of).interval_join(right.event_time(time_of), 0s, 0s).by(key_of, key_of), "join");
}

std::string converted(const std::string& old) {
  if (given["upgrade"] == "throws") throw penstock::Error("no way to convert " + old);
  if (given["upgrade"] == "exits") std::_Exit(3);
  return "<" + old + ">";
}

}  // namespace

int main(int argc, char** argv) try {
  for (const std::string& word : std::vector<std::string>(argv + 1, argv + argc))
    given[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  const Lines in = source();
  if (has("right")) add_nodes(in, lines_of("right"));
  const Lines out = has("sum") ? in.accumulate(std::plus<>()).named(given["sum"]) : in;
  if (has("file")) out.sink_to_textfile(given["file"]).named("out");
  if (has("to_tcp")) out.pipe(penstock::to_tcp("127.0.0.1", port("to_tcp"), {.reconnect = quickly()}));
  if (has("to_mqtt"))
    out.pipe(penstock::to_mqtt({.host = "127.0.0.1", .port = port("to_mqtt"), .topic = "out", .reconnect = quickly()}));
  out.sink([](const std::string& line) { std::cout << "result " + line.substr(0, 80) + "\n" << std::flush; });

  const penstock::Dashboard dashboard(in, {.port = 0});
  std::cout << "dashboard " + dashboard.url() + "\n" << std::flush;
  penstock::PersistOptions options{.every = 1ms * number("every", 50),
                                   .name = "job",
                                   .shards = number("shards", 1),
                                   .takeover_after = 1ms * number("takeover", 600'000),
                                   .shared_files = true};
  if (has("upgrade")) options.upgrades.push_back(penstock::upgrade<std::string>("old", given["sum"], converted));
  if (has("undivided")) options.undivided.push_back(given["undivided"]);
  if (has("state")) in.persist(given["state"], options);
  return penstock::run(in);
} catch (const penstock::Error& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
