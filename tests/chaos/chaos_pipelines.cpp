// Runs streams on a cluster for a number of seconds, and checks every result. tests/chaos.sh kills processes meanwhile.
//
//   chaos_pipelines HOST:PORT SECONDS
//
// If the environment variable PENSTOCK_CHAOS_TASKS names a folder, some tasks crash, never end, or take all memory the
// first time they run. A file in the folder says that it happened.
//
// Prints one line of JSON: elements, lost and duplicated ones, wrong results, the longest time in an emit(), and its stream.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <mutex>
#include <numeric>
#include <penstock/penstock.hpp>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

std::atomic<std::int64_t> emitted{0}, lost{0}, duplicated{0}, wrong{0};

std::mutex longest_mutex;
Clock::duration longest_emit{};
std::string slowest_stream;

// Takes between 0 and 0.4 ms.
std::int64_t scramble(std::int64_t x) {
  std::uint64_t y = static_cast<std::uint64_t>(x) + 1;
  for (std::uint64_t i = 0; i < (static_cast<std::uint64_t>(x) * 7919) % 100'000; ++i) y = y * 6364136223846793005U + 1;
  return static_cast<std::int64_t>(y >> 1);
}
std::int64_t half(std::int64_t x) { return x / 2; }
std::int64_t sum_of(const std::vector<std::int64_t>& values) {
  return std::accumulate(values.begin(), values.end(), std::int64_t{0});
}
// 256 KiB, so that it stays on a worker.
std::vector<std::int64_t> large(std::int64_t x) {
  std::vector<std::int64_t> values(32'768);
  std::iota(values.begin(), values.end(), x);
  return values;
}

// Returns whether this is the first call for this element on any worker.
bool is_first(std::int64_t x) {
  const char* folder = std::getenv("PENSTOCK_CHAOS_TASKS");
  if (folder == nullptr) return false;
  const int file = open((folder + ("/" + std::to_string(x))).c_str(), O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0) return false;
  close(file);
  return true;
}
std::int64_t misbehave_once(std::int64_t x) {
  static constexpr std::int64_t kEvery = 3000;  // about 6 s
  if (x % kEvery == 500 && is_first(x)) std::abort();
  if (x % kEvery == 1500 && is_first(x)) std::this_thread::sleep_for(std::chrono::hours(1));
  if (x % kEvery == 2500 && is_first(x)) {
    for (std::vector<std::vector<char>> memory;; std::this_thread::sleep_for(std::chrono::milliseconds(1))) {
      memory.emplace_back(4 << 20, 'x');
    }
  }
  return half(x);
}

void keep_longest(Clock::duration time, const char* stream) {
  const std::lock_guard lock(longest_mutex);
  if (time <= longest_emit) return;
  longest_emit = time;
  slowest_stream = stream;
}

// Compares the results of a stream, which must come in order.
class Check {
 public:
  explicit Check(std::function<std::int64_t(std::int64_t)> expected) : expected_(std::move(expected)) {}

  void operator()(std::int64_t result) {
    if (result == expected_(next_)) {
      ++next_;
    } else if (next_ > 0 && result == expected_(next_ - 1)) {
      ++duplicated;
    } else {
      ++wrong;
      ++next_;
    }
  }
  void end(std::int64_t count) const { lost += std::max<std::int64_t>(count - next_, 0); }

 private:
  const std::function<std::int64_t(std::int64_t)> expected_;
  std::int64_t next_ = 0;
};

// Emits 0, 1, 2 and so on until the time is over. Returns how many.
std::int64_t feed(const penstock::Stream<std::int64_t>& source, Clock::time_point end, const char* name) {
  std::int64_t next = 0;
  for (auto now = Clock::now(); now < end;) {
    source.emit(next++);
    const auto after = Clock::now();
    keep_longest(after - now, name);
    now = after;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));  // so that the workers are not busy
  }
  source.drain();
  emitted += next;
  return next;
}

void map_and_branch(Clock::time_point end) {
  penstock::Stream<std::int64_t> source;
  Check first(scramble), second([](std::int64_t i) { return half(scramble(i)); });
  const auto scrambled = source.scatter().map(scramble);
  scrambled.gather().sink(std::ref(first));
  scrambled.map(half).gather().sink(std::ref(second));
  const std::int64_t count = feed(source, end, __func__);
  first.end(count);
  second.end(count);
}

void accumulate(Clock::time_point end) {
  penstock::Stream<std::int64_t> source;
  Check check([](std::int64_t i) { return i * (i + 1) / 2; });
  source.scatter().accumulate(std::plus<std::int64_t>(), std::int64_t{0}).gather().sink(std::ref(check));
  check.end(feed(source, end, __func__));
}

void keyed_states(Clock::time_point end) {
  penstock::Stream<std::int64_t> source;
  Check check([](std::int64_t i) { return (i / 7 + 1) * (i % 7 + i) / 2; });
  const auto add = [](std::int64_t& sum, std::int64_t x) { return sum += x; };
  source.scatter()
      .keyed_process([](std::int64_t x) { return x % 7; }, std::int64_t{0}, add)
      .gather()
      .sink(std::ref(check));
  check.end(feed(source, end, __func__));
}

void windows(Clock::time_point end) {
  penstock::Stream<std::int64_t> source;
  // The first two windows are shorter.
  Check check([](std::int64_t i) {
    return half(i) + half(std::max<std::int64_t>(i - 1, 0)) + half(std::max<std::int64_t>(i - 2, 0));
  });
  source.scatter().map(half).sliding_window(3).map(sum_of).gather().sink(std::ref(check));
  check.end(feed(source, end, __func__));
}

void large_values(Clock::time_point end) {
  penstock::Stream<std::int64_t> source;
  Check check([](std::int64_t i) { return 32'768 * i + 32'768 * 32'767 / std::int64_t{2}; });
  source.scatter().map(large).partition(1).flatten().map(sum_of).gather().sink(std::ref(check));
  check.end(feed(source, end, __func__));
}

void misbehaving_tasks(Clock::time_point end) {
  penstock::Stream<std::int64_t> source;
  Check check(half);
  const penstock::TaskOptions patient{
      .retries = 1'000'000, .timeout = std::chrono::seconds(1), .grace = std::chrono::milliseconds(100)};
  source.scatter().map(misbehave_once).with(patient).gather().sink(std::ref(check));
  check.end(feed(source, end, __func__));
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 3) {
    std::cerr << "usage: chaos_pipelines HOST:PORT SECONDS\n";
    return 2;
  }
  const auto client = penstock::Client::connect(argv[1]);
  const auto end = Clock::now() + std::chrono::seconds(std::atoi(argv[2]));
  std::vector<std::thread> threads;
  for (const auto run : {map_and_branch, accumulate, keyed_states, windows, large_values, misbehaving_tasks})
    threads.emplace_back(run, end);
  for (std::thread& thread : threads) thread.join();
  std::cout << "{\"elements\": " << emitted << ", \"lost\": " << lost << ", \"duplicated\": " << duplicated
            << ", \"wrong\": " << wrong << ", \"longest_emit_ms\": " << longest_emit / std::chrono::milliseconds(1)
            << ", \"slowest\": \"" << slowest_stream << "\"}\n";
  return lost + duplicated + wrong == 0 ? 0 : 1;
}
