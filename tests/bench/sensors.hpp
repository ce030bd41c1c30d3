// The job of two benchmarks: the number and the mean of the readings of each sensor in each minute.
#pragma once

#include <fast_float/fast_float.h>
#include <simdjson.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace sensors {

constexpr std::int64_t kMinute = 60'000;
constexpr std::int64_t kMaxDelay = 5'000;

struct Event {
  std::int64_t time;  // in milliseconds
  std::string sensor;
  double reading;
};

// An event arrives every 2 ms, and is up to 2 s old.
inline void write_events(const std::string& stem, std::int64_t count) {
  std::ofstream csv(stem + ".csv");
  std::ofstream json(stem + ".jsonl");
  std::mt19937 random(1);
  csv << "time,sensor,reading\n";
  for (std::int64_t i = 0; i < count; ++i) {
    const std::int64_t time = 1'700'000'000'000 + 2 * i - static_cast<std::int64_t>(random() % 2000);
    const std::string sensor = "sensor-" + std::to_string(1000 + random() % 1000).substr(1);
    const double reading = static_cast<double>(random() % 100'000) / 100;
    csv << time << ',' << sensor << ',' << reading << '\n';
    json << R"({"time":)" << time << R"(,"sensor":")" << sensor << R"(","reading":)" << reading << "}\n";
  }
}

using Write = std::function<void(std::string_view row)>;

// Windows without a library.
class Minutes {
 public:
  explicit Minutes(Write write) : write_(std::move(write)) {}

  void add(std::int64_t time, const std::string& sensor, double reading) {
    Sum& sum = minutes_[time - time % kMinute][sensor];
    ++sum.count;
    sum.readings += reading;
    while (minutes_.begin()->first + kMinute + kMaxDelay <= time) write_first();
  }

  void finish() {
    while (!minutes_.empty()) write_first();
  }

 private:
  struct Sum {
    long count = 0;
    double readings = 0;
  };

  void write_first() {
    const auto minute = minutes_.extract(minutes_.begin());
    std::vector<std::pair<std::string, Sum>> rows(minute.mapped().begin(), minute.mapped().end());
    std::ranges::sort(rows, {}, &std::pair<std::string, Sum>::first);
    for (const auto& [sensor, sum] : rows) {
      std::array<char, 100> row{};
      const int size = std::snprintf(row.data(), row.size(), "%ld,%s,%ld,%.6f\n", minute.key(), sensor.c_str(),
                                     sum.count, sum.readings / static_cast<double>(sum.count));
      write_({row.data(), static_cast<std::size_t>(size)});
    }
  }

  const Write write_;
  std::map<std::int64_t, std::unordered_map<std::string, Sum>> minutes_;
};

template <class F>
void for_each_line(const std::string& path, F handle) {
  constexpr std::size_t kBlock = 1 << 16;
  std::ifstream file(path, std::ios::binary);
  std::string block(kBlock + simdjson::SIMDJSON_PADDING, '\0');
  std::string_view rest;
  while (file) {
    std::ranges::copy(rest, block.begin());
    file.read(block.data() + rest.size(), static_cast<std::streamsize>(kBlock - rest.size()));
    rest = {block.data(), rest.size() + static_cast<std::size_t>(file.gcount())};
    for (std::size_t end = 0; (end = rest.find('\n')) != std::string_view::npos; rest.remove_prefix(end + 1)) {
      handle(rest.substr(0, end));
    }
  }
}

// For CSV, it relies on the order of the columns, and handles neither quotes nor errors.
inline void with_a_loop(const std::string& path, const Write& write) {
  Minutes minutes(write);
  simdjson::dom::parser parser;
  const auto from_json = [&](std::string_view line) {
    const simdjson::dom::object event = parser.parse(line.data(), line.size(), false);
    minutes.add(event["time"], std::string(event["sensor"].get_string().value()), event["reading"]);
  };
  const auto from_cells = [&](std::string_view line) {
    const char* const end = line.data() + line.size();
    std::int64_t time = 0;
    double reading = 0;
    const auto [after_time, error] = std::from_chars(line.data(), end, time);
    if (error != std::errc()) return;  // the header
    const char* const after_sensor = std::find(after_time + 1, end, ',');
    fast_float::from_chars(after_sensor + 1, end, reading);
    minutes.add(time, std::string(after_time + 1, after_sensor), reading);
  };
  if (path.ends_with(".jsonl")) {
    for_each_line(path, from_json);
  } else {
    for_each_line(path, from_cells);
  }
  minutes.finish();
}

}  // namespace sensors
