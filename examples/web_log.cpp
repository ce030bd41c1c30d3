// Follows a web log, and writes the number of requests and the 95th percentile of their times for each URL and minute.
// A line looks like "1767225600 /home 0.25". After Ctrl-C or kill -9, the next run continues, and no row is lost or repeated.
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <sstream>

using namespace std::chrono_literals;
using penstock::of_window;

struct Hit {
  std::chrono::sys_seconds time;
  std::string url;
  double seconds = 0;
};
struct Row {
  penstock::EventTime minute;
  std::string url;
  std::size_t count = 0;
  double p95 = 0;
};

Hit parse(const std::string& line) {
  Hit hit;
  long time = 0;
  if (!(std::istringstream(line) >> time >> hit.url >> hit.seconds)) throw std::invalid_argument("not a request");
  hit.time += std::chrono::seconds(time);
  return hit;
}

Row row_of(const penstock::KeyedWindowResult<std::string, std::tuple<std::size_t, double>>& window) {
  return {window.start, window.key, std::get<0>(window.value), std::get<1>(window.value)};
}

int main() {
  penstock::init();
  const auto client = penstock::Client::local();
  const auto aside = penstock::dead_letter_file("bad.jsonl");
  const auto lines = penstock::from_textfile("access.log", {.tail = true}).named("log").on_error(aside);
  const auto hits = lines.scatter().map(parse).gather().on_error(aside);
  const auto timed =
      hits.event_time(&Hit::time, {.max_delay = 10s, .idle_after = 30s, .max_ahead = 1h}).on_error(aside);
  const auto urls = timed.tumbling(1min).by(&Hit::url);
  const auto minutes = urls.aggregate_all(of_window.count(), of_window.quantile(0.95, &Hit::seconds)).named("minutes");
  minutes.map(row_of).pipe(penstock::to_csv("minutes.csv")).named("rows");
  minutes.late().pipe(penstock::to_jsonl("late.jsonl")).named("late");
  lines.persist("web_log.db", {.every = 1s});
  return penstock::run(lines);
}
