// Compares from_csv() and from_jsonl() with a plain loop, and prints a table in Markdown. See records.sh.
//
// Usage: records_bench FOLDER [RECORDS]
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iomanip>
#include <iostream>
#include <penstock/formats.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/sensors.hpp"

namespace {

using sensors::Event;
using sensors::write_events;

constexpr int kRounds = 9;

void with_penstock(const std::string& path, const sensors::Write& write) {
  sensors::Minutes minutes(write);
  const auto events = path.ends_with(".jsonl") ? penstock::from_jsonl<Event>(path) : penstock::from_csv<Event>(path);
  events.sink([&](const Event& event) { minutes.add(event.time, event.sensor, event.reading); });
  penstock::run(events);
  minutes.finish();
}

void only_read(const std::string& path, const sensors::Write& write) {
  std::int64_t count = 0;
  const auto events = path.ends_with(".jsonl") ? penstock::from_jsonl<Event>(path) : penstock::from_csv<Event>(path);
  events.sink([&count](const Event&) { ++count; });
  penstock::run(events);
  write(std::to_string(count));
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
  std::vector<double> reading;
  const auto timed = [&](auto read, std::vector<double>& rates) {
    const auto begin = std::chrono::steady_clock::now();
    std::size_t hash = 0;
    read(path, [&hash](std::string_view row) { hash = 31 * hash + std::hash<std::string_view>()(row); });
    const std::chrono::duration<double, std::micro> time = std::chrono::steady_clock::now() - begin;
    rates.push_back(static_cast<double>(count) / time.count());
    return hash;
  };
  for (int round = 0; round < kRounds; ++round) {
    if (timed(sensors::with_a_loop, loop) != timed(with_penstock, library)) return false;
    if (timed(only_read, reading) != std::hash<std::string>()(std::to_string(count))) return false;
  }
  std::cout << "| " << (path.ends_with(".csv") ? "CSV" : "JSON Lines") << " | " << median(loop);
  for (const double rate : {median(reading), median(library)})
    std::cout << " | " << rate << " (" << static_cast<int>(100 * rate / median(loop)) << " %)";
  std::cout << " |\n";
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
  for (const char* name : {"/small.csv", "/small.jsonl"}) with_penstock(folder + name, [](std::string_view) {});
  const double small = peak_mebibytes();

  std::cout << std::fixed << std::setprecision(1)
            << "| million records per second | plain loop | reading into structs | reading, and the job "
               "|\n|---|---:|---:|---:|\n";
  if (!compare(folder + "/large.csv", count) || !compare(folder + "/large.jsonl", count)) {
    std::cerr << "records_bench: the results differ\n";
    return 1;
  }
  std::cout << "\nPeak memory: " << small << " MiB after " << count / 100 << " records, " << peak_mebibytes()
            << " MiB after " << count << ".\n";
}
