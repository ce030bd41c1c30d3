// Compares from_csv() and from_jsonl() with a plain loop, and prints a table in Markdown. See records.sh.
//
// Usage: records_bench FOLDER [RECORDS]
#include <fast_float/fast_float.h>
#include <simdjson.h>
#include <sys/resource.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <map>
#include <penstock/formats.hpp>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace {

constexpr int kRounds = 9;

struct Event {
  std::int64_t time;
  std::string sensor;
  double reading;
};

// The work of both programs: the number and the sum of the readings of each sensor in each minute.
class Sums {
 public:
  void add(std::int64_t time, const std::string& sensor, double reading) {
    Sum& sum = minutes_[time / 60'000][sensor];
    ++sum.count;
    sum.readings += reading;
    if (minutes_.size() > 2) write_first();
  }

  // Returns a hash of all rows.
  std::size_t finish() {
    while (!minutes_.empty()) write_first();
    return hash_;
  }

 private:
  struct Sum {
    std::int64_t count = 0;
    double readings = 0;
  };

  void write_first() {
    const auto minute = minutes_.extract(minutes_.begin());
    for (const auto& [sensor, sum] : std::map(minute.mapped().begin(), minute.mapped().end())) {
      const double mean = sum.readings / static_cast<double>(sum.count);
      hash_ =
          31 * hash_ + std::hash<std::string>()(sensor + "," + std::to_string(sum.count) + "," + std::to_string(mean));
    }
  }

  std::map<std::int64_t, std::unordered_map<std::string, Sum>> minutes_;
  std::size_t hash_ = 0;
};

void write_events(const std::string& stem, std::int64_t count) {
  std::ofstream csv(stem + ".csv");
  std::ofstream json(stem + ".jsonl");
  std::mt19937 random(1);
  csv << "time,sensor,reading\n";
  for (std::int64_t i = 0; i < count; ++i) {
    const std::int64_t time = 1'700'000'000'000 + 2 * i;
    const std::string sensor = "sensor-" + std::to_string(random() % 1000);
    const double reading = static_cast<double>(random() % 100'000) / 100;
    csv << time << ',' << sensor << ',' << reading << '\n';
    json << R"({"time":)" << time << R"(,"sensor":")" << sensor << R"(","reading":)" << reading << "}\n";
  }
}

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
std::size_t with_a_loop(const std::string& path) {
  Sums sums;
  if (path.ends_with(".jsonl")) {
    simdjson::dom::parser parser;
    for_each_line(path, [&](std::string_view line) {
      const simdjson::dom::object event = parser.parse(line.data(), line.size(), false);
      sums.add(event["time"], std::string(event["sensor"].get_string().value()), event["reading"]);
    });
    return sums.finish();
  }
  for_each_line(path, [&](std::string_view line) {
    const char* const end = line.data() + line.size();
    std::int64_t time = 0;
    double reading = 0;
    const auto [after_time, error] = std::from_chars(line.data(), end, time);
    if (error != std::errc()) return;  // the header
    const char* const after_sensor = std::find(after_time + 1, end, ',');
    fast_float::from_chars(after_sensor + 1, end, reading);
    sums.add(time, std::string(after_time + 1, after_sensor), reading);
  });
  return sums.finish();
}

std::size_t with_penstock(const std::string& path) {
  Sums sums;
  const auto events = path.ends_with(".jsonl") ? penstock::from_jsonl<Event>(path) : penstock::from_csv<Event>(path);
  events.sink([&](const Event& event) { sums.add(event.time, event.sensor, event.reading); });
  penstock::run(events);
  return sums.finish();
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

double peak_mebibytes() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_maxrss) / 1024;
}

// Returns false if the results differ.
bool compare(const std::string& path, std::int64_t count) {
  std::vector<double> loop;
  std::vector<double> library;
  const auto timed = [&](auto read, std::vector<double>& rates) {
    const auto begin = std::chrono::steady_clock::now();
    const std::size_t hash = read(path);
    const std::chrono::duration<double, std::micro> time = std::chrono::steady_clock::now() - begin;
    rates.push_back(static_cast<double>(count) / time.count());
    return hash;
  };
  for (int round = 0; round < kRounds; ++round) {
    if (timed(with_a_loop, loop) != timed(with_penstock, library)) return false;
  }
  std::cout << "| " << (path.ends_with(".csv") ? "CSV" : "JSON Lines") << " | " << median(library) << " | "
            << median(loop) << " | " << static_cast<int>(100 * median(library) / median(loop)) << " % |\n";
  return true;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2 || argc > 3) {
    std::cerr << "usage: records_bench FOLDER [RECORDS]\n";
    return 2;
  }
  const std::string folder = argv[1];
  const std::int64_t count = argc == 3 ? std::stoll(argv[2]) : 2'000'000;
  write_events(folder + "/small", count / 100);
  write_events(folder + "/large", count);
  with_penstock(folder + "/small.csv");
  with_penstock(folder + "/small.jsonl");
  const double small = peak_mebibytes();

  std::cout << std::fixed << std::setprecision(1)
            << "| million records per second | Penstock | plain loop | ratio |\n|---|---:|---:|---:|\n";
  if (!compare(folder + "/large.csv", count) || !compare(folder + "/large.jsonl", count)) {
    std::cerr << "records_bench: the results differ\n";
    return 1;
  }
  std::cout << "\nPeak memory: " << small << " MiB after " << count / 100 << " records, " << peak_mebibytes()
            << " MiB after " << count << ".\n";
}
