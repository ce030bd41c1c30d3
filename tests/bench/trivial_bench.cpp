// Measures the rate of trivial futures and of empty elements, with two worker processes or on the cluster at ADDRESS. It uses
// only calls that released versions have, so that they can be compared.
//
//   trivial_bench futures|elements|unordered COUNT [ADDRESS]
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

double rate_of(const std::string& kind, long count, const std::string& address) {
  const auto client = address.empty() ? penstock::Client::local({.workers = 2, .dashboard = false})
                                      : penstock::Client::connect(address);
  client.wait_for_workers(address.empty() ? 2 : 1);
  const auto order = kind == "unordered" ? penstock::Order::kCompletion : penstock::Order::kArrival;
  const auto begin = std::chrono::steady_clock::now();
  const long sum = kind == "futures" ? sum_of_futures(client, count) : sum_of_elements(client, count, order);
  if (sum != count) throw penstock::Error("results are missing");
  return static_cast<double>(count) / std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const long count = argc == 3 || argc == 4 ? std::stol(argv[2]) : 0;
  if (count < 1) throw penstock::Error("usage: trivial_bench futures|elements|unordered COUNT [ADDRESS]");
  std::cout << argv[1] << ": " << std::fixed << rate_of(argv[1], count, argc == 4 ? argv[3] : "") << " per second\n";
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
