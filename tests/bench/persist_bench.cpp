// Measures what persist() costs. See persist.sh.
//
//   persist_bench FOLDER KEYS SECONDS plain|persisted     prints elements per second, and the longest pause in ms
//   persist_bench FOLDER KEYS fill|restart                saves a state for each key; prints the next result of one key
//   persist_bench FOLDER KEYS keys|distinct|collect|quantile   prints the bytes that 50 snapshots of a growing state write
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <iostream>
#include <penstock/event_time.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <ranges>
#include <string>
#include <string_view>
#include <thread>

namespace {

using Clock = std::chrono::steady_clock;

struct Account {
  std::int64_t orders = 0;
  double total = 0;
};

// Each run of `keys` numbers has each key once, in a scattered order.
auto balances(const penstock::Stream<std::int64_t>& numbers, std::int64_t keys) {
  const auto key = [keys](std::int64_t number) { return "user-" + std::to_string(number % keys * 7'919 % keys); };
  const auto add = [](Account& account, std::int64_t /*number*/) {
    ++account.orders;
    account.total += 0.5;
  };
  return numbers.keyed_accumulate(key, add, Account()).named("balances");
}

// The source yields to the loop in the same way with and without persist().
void measure_throughput(const std::string& file, std::int64_t keys, std::chrono::seconds time, bool persists) {
  const auto count = [](penstock::Emitter<std::int64_t> out) -> asio::awaitable<void> {
    for (std::int64_t next = out.position_or(std::int64_t{0});; out.position(next)) {
      for (const std::int64_t end = next + 100; next < end; ++next) co_await out.emit(next);
    }
  };
  const auto numbers = penstock::from_coroutine<std::int64_t>(count).named("numbers");
  std::int64_t results = 0;
  Clock::time_point last;
  Clock::duration longest{};
  balances(numbers, keys).sink([&](const auto&) {
    if (++results % 256 != 0) return;
    const Clock::time_point now = Clock::now();
    if (results > 2 * keys) longest = std::max(longest, now - last);  // the table has stopped growing
    last = now;
  });
  if (persists) numbers.persist(file, {.every = std::chrono::seconds{1}});
  const Clock::time_point start = Clock::now();
  numbers.start();
  std::this_thread::sleep_for(time + std::chrono::milliseconds{500});
  numbers.stop();
  numbers.drain();
  std::cout << static_cast<double>(results) / std::chrono::duration<double>(Clock::now() - start).count() << ' '
            << std::chrono::duration<double, std::milli>(longest).count() << '\n';
}

void fill_or_restart(const std::string& file, std::int64_t keys, bool fills) {
  const auto numbers =
      penstock::from_iterable(std::views::iota(std::int64_t{0}, keys + (fills ? 0 : 1))).named("numbers");
  balances(numbers, keys).sink([fills](const auto& balance) {
    if (fills) return;
    std::cout << balance.first << ' ' << balance.second.orders << std::endl;
    std::_Exit(0);
  });
  numbers.persist(file);
  numbers.start();
}

struct Visit {
  penstock::EventTime time;
  std::string user;
  double seconds;
};

// All visits are on one day, and each has a new user.
void measure_bytes(const std::string& file, std::int64_t users, std::string_view kind) {
  constexpr std::int64_t kSnapshots = 50;
  const penstock::Stream<Visit> visits;
  const auto day = visits.event_time(&Visit::time).tumbling(std::chrono::days{1});
  if (kind == "keys") day.by(&Visit::user).count().named("day");
  if (kind == "distinct") day.count_distinct(&Visit::user).named("day");
  if (kind == "collect") day.collect().named("day");
  if (kind == "quantile") day.quantile(0.5, &Visit::seconds).named("day");
  const auto state = visits.persist(file);
  for (std::int64_t number = 1; number <= users; ++number) {
    const std::uint64_t scattered = static_cast<std::uint64_t>(number) * 0x9E3779B97F4A7C15;
    visits.emit({penstock::EventTime(std::chrono::milliseconds{number}), std::to_string(scattered),
                 static_cast<double>(scattered)});
    if (number % (users / kSnapshots) == 0) state.save();
  }
  std::ifstream counters("/proc/self/io");
  for (std::string name, value; counters >> name >> value;) {
    if (name == "wchar:") std::cout << value << '\n';
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) {
    std::cerr << "usage: see the top of persist_bench.cpp\n";
    return 2;
  }
  const std::string file = std::string(argv[1]) + "/state.db";
  const std::int64_t keys = std::stoll(argv[2]);
  const std::string_view mode = argv[argc - 1];
  if (mode == "fill" || mode == "restart") {
    fill_or_restart(file, keys, mode == "fill");
  } else if (argc == 4) {
    measure_bytes(file, keys, mode);
  } else {
    measure_throughput(file, keys, std::chrono::seconds(std::stoi(argv[3])), mode == "persisted");
  }
}
