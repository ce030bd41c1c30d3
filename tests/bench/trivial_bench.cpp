// Measures the rate of trivial futures and of empty elements, with two worker processes or on the cluster at ADDRESS. It uses
// only calls that released versions have, so that they can be compared.
//
//   trivial_bench [ADDRESS]
//
// Each line of the standard input is `futures`, `elements` or `unordered`, and a count. The answer is a line with the rate.
#include <chrono>
#include <iostream>
#include <penstock/penstock.hpp>
#include <string>
#include <vector>

namespace {

long unchanged(long x) { return x; }

long sum_of_futures(const penstock::Client& client, long count) {
  long sum = 0;
  std::vector<penstock::Future<long>> futures;
  for (long i = 1; i <= count; ++i) {
    futures.push_back(client.submit(unchanged, 1L));
    if (i % 10'000 != 0 && i != count) continue;
    for (const auto& future : futures) sum += future.get();
    futures.clear();
  }
  return sum;
}

long sum_of_elements(const penstock::Client& client, long count, penstock::Order order) {
  long sum = 0;
  const penstock::Stream<long> source;
  source.scatter(client).map(unchanged).gather({.order = order}).sink([&](long x) { sum += x; });
  for (long i = 0; i < count; ++i) source.emit(1);
  source.drain();
  return sum;
}

double rate_of(const penstock::Client& client, const std::string& kind, long count) {
  const auto order = kind == "unordered" ? penstock::Order::kCompletion : penstock::Order::kArrival;
  const auto begin = std::chrono::steady_clock::now();
  const long sum = kind == "futures" ? sum_of_futures(client, count) : sum_of_elements(client, count, order);
  if (sum != count) throw penstock::Error("results are missing");
  return static_cast<double>(count) / std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const auto client =
      argc > 1 ? penstock::Client::connect(argv[1]) : penstock::Client::local({.workers = 2, .dashboard = false});
  client.wait_for_workers(argc > 1 ? 1 : 2);
  std::string kind;
  for (long count = 0; std::cin >> kind >> count;) {
    const double rate = rate_of(client, kind, count);
    std::cout << kind << ": " << std::fixed << rate << " per second\n" << std::flush;
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
