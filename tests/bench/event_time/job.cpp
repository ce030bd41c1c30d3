// The programs that compare.py measures.
//
//   event_time_bench write STEM COUNT     writes STEM.csv
//   event_time_bench loop IN OUT          the job as a plain loop
//   event_time_bench penstock IN OUT      the job with event time
//   event_time_bench keys COUNT -         four events for each of so many keys, in one window
#include <chrono>
#include <fstream>
#include <iostream>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <string>

#include "tests/bench/sensors.hpp"

namespace {

using sensors::Event;
using std::chrono::milliseconds;

struct Row {
  std::int64_t minute;
  std::string sensor;
  std::size_t count;
  double mean;
};

penstock::Stream<Row> rows_of(const penstock::Stream<Event>& events) {
  return events
      .event_time([](const Event& event) { return penstock::EventTime(milliseconds(event.time)); },
                  {.max_delay = milliseconds(sensors::kMaxDelay)})
      .tumbling(milliseconds(sensors::kMinute))
      .by(&Event::sensor)
      .aggregate_all(penstock::of_window.count(), penstock::of_window.mean(&Event::reading))
      .map([](const auto& window) {
        return Row{window.start.time_since_epoch() / milliseconds(1), window.key, std::get<0>(window.value),
                   std::get<1>(window.value)};
      });
}

int with_penstock(const std::string& input, const std::string& output) {
  const auto events = penstock::from_csv<Event>(input);
  rows_of(events).pipe(penstock::to_csv(output, {.truncate = true, .header = false, .buffer_bytes = 1 << 16}));
  return penstock::run(events);
}

int with_keys(std::int64_t keys) {
  const penstock::Stream<Event> events;
  std::int64_t complete = 0;
  rows_of(events).sink([&complete](const Row& row) { complete += row.count == 4 ? 1 : 0; });
  for (std::int64_t i = 0; i < 4 * keys; ++i)
    events.emit({i * sensors::kMinute / (4 * keys), "s" + std::to_string(i * 7919 % keys), 1});
  events.close();
  return complete == keys ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string mode = argc == 4 ? argv[1] : "";
  if (mode == "penstock") return with_penstock(argv[2], argv[3]);
  if (mode == "keys") return with_keys(std::stoll(argv[2]));
  if (mode == "write") {
    sensors::write_events(argv[2], std::stoll(argv[3]));
  } else if (mode == "loop") {
    std::ofstream output(argv[3]);
    sensors::with_a_loop(argv[2], [&output](std::string_view row) { output << row; });
  } else {
    std::cerr << "usage: see the first lines of tests/bench/event_time/job.cpp\n";
    return 2;
  }
}
