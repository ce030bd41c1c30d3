// Measures a cluster of worker processes with one thread each. It uses only calls that released versions have.
//
//   sharing_bench tree       the peak memory of a tree reduction of 256 values of 4 MiB, against their total
//   sharing_bench futures    the share of the workers' time that tasks of 10 ms get beside another client's tasks of 1 s
//   sharing_bench stream     the same for the elements of a stream
//   sharing_bench sweep      the time of a parameter sweep with invalid points, against the ideal time
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

namespace {

using penstock::Client;
using std::chrono::milliseconds;

constexpr int kWorkers = 2;
constexpr int kSweepWorkers = 4;
constexpr int kPointMilliseconds = 4000;
constexpr int kInvalidPoints = 30;
constexpr std::size_t kValues = 256;
constexpr std::size_t kValueBytes = std::size_t{4} << 20;
constexpr int kShortTasks = 1000;
constexpr int kShortMilliseconds = 10;

std::string load(int number) {
  return std::string(kValueBytes, static_cast<char>(number));  // NOLINT(modernize-return-braced-init-list): no list
}
std::string merge(std::string left, const std::string& right) {
  std::ranges::transform(left, right, left.begin(), [](char a, char b) { return std::max(a, b); });
  return left;
}
int work(int time) {
  if (time < 0) throw std::invalid_argument("the point is invalid");
  std::this_thread::sleep_for(milliseconds(time));
  return 1;
}

// Returns the bytes of the processes' heaps, and of the files in memory that they have open.
std::size_t memory_of(const std::vector<int>& processes) {
  std::size_t bytes = 0;
  std::map<ino_t, std::size_t> files;
  for (const int process : processes) {
    const std::string folder = "/proc/" + std::to_string(process);
    std::ifstream status(folder + "/status");
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with("RssAnon:")) bytes += std::stoul(line.substr(line.find(':') + 1)) * 1024;
    }
    std::error_code closed;
    for (const auto& entry : std::filesystem::directory_iterator(folder + "/fd")) {
      struct stat facts {};
      const bool is_in_memory = std::filesystem::read_symlink(entry, closed).string().starts_with("/memfd");
      if (is_in_memory && stat(entry.path().c_str(), &facts) == 0) files[facts.st_ino] = facts.st_blocks * 512;
    }
  }
  for (const auto& [file, size] : files) bytes += size;
  return bytes;
}

double peak_of_tree(const Client& client) {
  std::vector<int> processes{getpid()};
  for (const auto& [name, process] : client.run_on_all([] { return getpid(); })) processes.push_back(process.get());
  std::atomic<std::size_t> peak{0};
  const std::jthread sampler([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      peak = std::max(peak.load(), memory_of(processes));
      std::this_thread::sleep_for(milliseconds(2));
    }
  });
  std::vector<penstock::Future<std::string>> level = client.map(load, std::vector<int>(kValues, 1));
  while (level.size() > 1) {
    std::vector<penstock::Future<std::string>> next;
    for (std::size_t i = 0; i < level.size(); i += 2) next.push_back(client.submit(merge, level[i], level[i + 1]));
    level = std::move(next);
  }
  if (level.front().get() != load(1)) throw penstock::Error("the result is wrong");
  return static_cast<double>(peak) / (kValues * kValueBytes);
}

double share_of_short_tasks(const Client& client, bool as_stream) {
  const auto slow = client.map(work, std::vector<int>(10'000, 1000));
  slow.front().get();
  const Client other = Client::connect(client.address());
  const auto begin = std::chrono::steady_clock::now();
  if (as_stream) {
    const penstock::Stream<int> source;
    source.scatter(other).map(work).gather().sink([](int) {});
    for (int i = 0; i < kShortTasks; ++i) source.emit(kShortMilliseconds);
    source.drain();
  } else {
    other.gather(other.map(work, std::vector<int>(kShortTasks, kShortMilliseconds)));
  }
  const std::chrono::duration<double> used = kShortTasks * milliseconds(kShortMilliseconds);
  return used / (kWorkers * (std::chrono::steady_clock::now() - begin));
}

// There is a valid point for each worker, and invalid ones follow each of them.
double time_of_sweep(const Client& client) {
  std::vector<int> points;
  for (int worker = 0; worker < kSweepWorkers; ++worker) {
    points.push_back(kPointMilliseconds);
    points.insert(points.end(), kInvalidPoints, -1);
  }
  const auto begin = std::chrono::steady_clock::now();
  penstock::wait(client.map(work, points));
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin) / milliseconds(kPointMilliseconds);
}

double measure(const Client& client, const std::string& kind) {
  if (kind == "tree") return peak_of_tree(client);
  return kind == "sweep" ? time_of_sweep(client) : share_of_short_tasks(client, kind == "stream");
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const std::string kind = argc == 2 ? argv[1] : "";
  if (kind != "tree" && kind != "futures" && kind != "stream" && kind != "sweep")
    throw penstock::Error("usage: sharing_bench tree|futures|stream|sweep");
  const int workers = kind == "sweep" ? kSweepWorkers : kWorkers;
  const Client client = Client::local({.workers = workers, .dashboard = false});
  client.wait_for_workers(workers);
  const double figure = measure(client, kind);
  std::cout << kind << ": " << figure << '\n';
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
