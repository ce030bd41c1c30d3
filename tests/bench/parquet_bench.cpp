// parquet_bench read|two|write INPUT [OUTPUT COMPRESSION]: prints the seconds of one job and its result. parquet.py runs it.
#include <chrono>
#include <iostream>
#include <penstock/parquet.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <vector>

namespace parquet_bench {

struct Payment {
  std::int64_t id = 0;
  std::chrono::sys_time<std::chrono::microseconds> time;
  std::string account;
  std::string country;
  double amount = 0;
  std::optional<int> items;
};

struct TwoColumns {
  std::int64_t id = 0;
  double amount = 0;
};

template <class T>
int measure(const penstock::Source<T>& source, const std::int64_t& result) {
  const auto start = std::chrono::steady_clock::now();
  const int status = penstock::run(source);
  std::cout << std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count() << ' ' << result << '\n';
  return status;
}

template <class T>
int read_rows(const std::string& input) {
  const auto rows = penstock::from_parquet<T>(input);
  std::int64_t sum = 0;
  rows.sink([&sum](const T& row) { sum += row.id; });
  return measure(rows, sum);
}

int write_rows(const std::string& input, const std::string& output, const std::string& compression) {
  std::vector<Payment> all;
  const auto loaded = penstock::from_parquet<Payment>(input);
  loaded.sink([&all](const Payment& row) { all.push_back(row); });
  if (penstock::run(loaded) != 0) return 1;
  const std::int64_t count = std::ssize(all);
  const auto rows = penstock::from_iterable(std::move(all));
  rows.pipe(penstock::to_parquet(output, {.compression = compression}));
  return measure(rows, count);
}

}  // namespace parquet_bench

int main(int argc, char** argv) {
  using namespace parquet_bench;
  const std::vector<std::string> words(argv + 1, argv + argc);
  if (words.at(0) == "write") return write_rows(words.at(1), words.at(2), words.at(3));
  return words.at(0) == "two" ? read_rows<TwoColumns>(words.at(1)) : read_rows<Payment>(words.at(1));
}
