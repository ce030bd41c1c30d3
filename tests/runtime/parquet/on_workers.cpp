// on_workers PATH: prints a line for each row and each bad row, and then the number of rows that the client has read itself.
#include <atomic>
#include <iostream>
#include <penstock/parquet.hpp>
#include <penstock/penstock.hpp>

#include "runtime/sources/read_ahead.hpp"

namespace parquet_workers {

std::atomic<int> made_here = 0;

struct Row {
  int id = ++made_here;
  std::string shop;
};

std::string text_of(const Row& row) { return row.shop + std::to_string(row.id); }

}  // namespace parquet_workers

int main(int /*argc*/, char** argv) {
  using namespace parquet_workers;
  penstock::init();
  penstock::detail::block_sizes().suit_all_streams = true;
  const auto client = penstock::Client::local({.workers = 2, .dashboard = false});
  const auto rows = penstock::from_parquet<Row>(argv[1], {{"number", &Row::id}});
  const penstock::Stream<penstock::Failure> failures;
  failures.sink([](const penstock::Failure& failure) { std::cout << "bad: " + failure.message() + "\n"; });
  rows.on_error(penstock::ErrorPolicy::dead_letter(failures));
  rows.scatter(client).map(text_of).gather().sink([](const std::string& text) { std::cout << text + "\n"; });
  const int status = penstock::run(rows);
  std::cout << made_here << '\n';
  return status;
}
