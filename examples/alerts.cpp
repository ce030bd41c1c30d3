// Takes readings of sensors from MQTT or HTTP, and writes them and an alert for each device and minute to PostgreSQL. A reading
// looks like {"id": 7, "device": "oven", "time": "2026-01-01T00:00:00Z", "celsius": 21.5}. alerts.sql creates the tables.
// Kill the program, its workers or the server at any moment: each confirmed reading is in its table exactly once.
//
//   example_alerts mqtt|http PORT CONNECTION
#include <iostream>
#include <penstock/connectors/from_http_server.hpp>
#include <penstock/connectors/mqtt.hpp>
#include <penstock/connectors/postgres.hpp>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>

using namespace std::chrono_literals;

struct Reading {
  long id = 0;
  std::string device;
  penstock::EventTime time;
  double celsius = 0;
};
struct Device {
  std::string device;
  std::string site;
  double max_celsius = 0;
};
struct Alert {
  std::string device;
  penstock::EventTime start;
  double highest = 0;
  std::optional<std::string> site;
  bool too_hot = false;
};
using Window = penstock::KeyedWindowResult<std::string, double>;

Alert alert_of(const Window& window, const std::optional<Device>& device) {
  if (!device) return {window.key, window.start, window.value};
  return {window.key, window.start, window.value, device->site, window.value > device->max_celsius};
}

penstock::Stream<std::string> messages(const std::string& protocol, std::uint16_t port) {
  if (protocol == "http")
    return penstock::from_http_server(port, {.durable = true}).named("in").map(&penstock::HttpRequest::body);
  return penstock::from_mqtt({"sensors/#"}, {.host = "127.0.0.1", .port = port, .client_id = "alerts", .durable = true})
      .named("in")
      .map(&penstock::MqttMessage::payload);
}

int main(int argc, char** argv) try {
  penstock::init();
  if (argc != 4) throw penstock::Error("usage: example_alerts mqtt|http PORT CONNECTION");
  const std::string db = argv[3];
  const auto client = penstock::Client::local();
  const auto aside = penstock::dead_letter_file("bad.jsonl");
  const auto in = messages(argv[1], static_cast<std::uint16_t>(std::stoi(argv[2])));
  const auto devices = penstock::from_postgres<Device>(db, "select * from devices", {.refresh = 5s}).named("devices");

  // A sender that got no answer repeats its reading.
  const auto parsed = in.scatter().map(penstock::parse_json<Reading>).gather().on_error(aside);
  const auto readings = parsed.unique(&Reading::id, {.maxsize = 100'000}).named("seen");
  readings.pipe(penstock::to_postgres(db, "readings")).named("readings").on_error(aside);

  const auto timed = readings.event_time(&Reading::time, {.max_delay = 3s, .max_ahead = 1min}).on_error(aside);
  const auto minutes = timed.tumbling(1min).by(&Reading::device).max(&Reading::celsius).named("minutes");
  const auto alerts = minutes.look_up(devices).by(&Window::key, &Device::device).named("enrich").starmap(alert_of);
  alerts.pipe(penstock::to_postgres(db, "alerts", {.key = {"device", "start"}})).named("out").on_error(aside);
  minutes.late().pipe(penstock::to_jsonl("late.jsonl")).named("late");

  in.persist("alerts.db", {.every = 1s});
  return penstock::run(in, devices);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
