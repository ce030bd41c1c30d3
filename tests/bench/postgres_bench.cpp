// Appends rows to the table `bids`, or writes the same rows as CSV, and prints the seconds. See postgres.sh.
//
//   postgres_bench ROWS csv FILE
//   postgres_bench ROWS append CONNECTION [STATE_FILE]
#include <chrono>
#include <iostream>
#include <penstock/connectors/postgres.hpp>
#include <penstock/formats.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <ranges>
#include <string>

namespace {

struct Bid {
  long id = 0;
  std::string bidder;
  std::chrono::sys_time<std::chrono::milliseconds> time;
  double price = 0;
};

Bid bid_of(long id) {
  const std::chrono::sys_days first = std::chrono::year{2026} / 1 / 1;
  return {id, "bidder " + std::to_string(id % 5000), first + std::chrono::milliseconds(7 * id),
          static_cast<double>(id % 100'000) / 100};
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc < 4) return 2;
  const auto begin = std::chrono::steady_clock::now();
  const auto ids = penstock::from_iterable(std::views::iota(0L, std::stol(argv[1]))).named("ids");
  if (argv[2] == std::string("csv")) {
    ids.map(bid_of).pipe(penstock::to_csv(argv[3], {.header = false, .buffer_bytes = 1 << 16}));
  } else {
    ids.map(bid_of).pipe(penstock::to_postgres(argv[3], "bids")).named("out");
  }
  if (argc > 4) ids.persist(argv[4]);
  const int status = penstock::run(ids);
  std::cout << std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count() << '\n';
  return status;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
