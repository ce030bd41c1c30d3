// One copy of a program with its state in PostgreSQL. See standby.sh.
//
//   standby_bench ADDRESS NAME KEYS SHARDS SECONDS
//
// It prints its first result, and at the end the number of its results and its seconds. An empty address omits persist().
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <thread>

namespace {

struct Account {
  std::int64_t orders = 0;
  double total = 0;
};

asio::awaitable<void> count(penstock::Emitter<std::int64_t> out) {  // NOLINT(performance-unnecessary-value-param)
  for (std::int64_t next = out.position_or(std::int64_t{0});; out.position(next)) {
    for (const std::int64_t end = next + 100; next < end; ++next) co_await out.emit(next);
  }
}

}  // namespace

int main(int argc, char** argv) {
  using namespace std::chrono_literals;
  if (argc != 6) {
    std::cerr << "usage: see the top of standby_bench.cpp\n";
    return 2;
  }
  const std::int64_t shards = std::stoll(argv[4]);
  const std::int64_t keys = std::stoll(argv[3]) / shards;
  std::int64_t first_key = 0;
  std::int64_t results = 0;
  const auto key = [keys, &first_key](std::int64_t number) {
    return "user-" + std::to_string(first_key + number % keys * 7'919 % keys);
  };
  const auto add = [](Account& account, std::int64_t /*number*/) {
    ++account.orders;
    account.total += 0.5;
  };
  const auto numbers = penstock::from_coroutine<std::int64_t>(count).named("numbers");
  numbers.keyed_accumulate(key, add, Account()).named("balances").sink([&results](const auto& balance) {
    if (results++ == 0) std::cout << balance.second.orders << std::endl;
  });
  if (*argv[1] != '\0') {
    const auto state = numbers.persist(
        argv[1], {.every = 1s, .name = argv[2], .shards = shards, .takeover_after = 3s, .undivided = {"numbers"}});
    first_key = keys * static_cast<std::int64_t>(state.shard().index);
  }
  const auto start = std::chrono::steady_clock::now();
  numbers.start();
  std::this_thread::sleep_for(1s * std::stoi(argv[5]) + 500ms);
  numbers.stop();
  numbers.drain();
  std::cout << results << ' ' << std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count()
            << std::endl;
  std::_Exit(0);
}
