// Counts primes on workers, and prints at most ten results per second, in order.
// The README shows the following lines.
// clang-format off
#include <penstock/penstock.hpp>

using namespace std::chrono_literals;

std::string count_primes(int limit) {                          // any slow C++ function
  int count = 0;
  for (int n = 2; n < limit; ++n) {
    int divisor = 2;
    while (divisor * divisor <= n && n % divisor != 0) ++divisor;
    count += divisor * divisor > n;
  }
  return std::to_string(count) + " primes below " + std::to_string(limit);
}

int main() {
  penstock::init();
  const auto client = penstock::Client::from_environment();    // your cluster, or local workers
  penstock::Stream<int> limits;
  limits.scatter()
      .map(count_primes)                                       // runs in worker processes
      .rate_limit(100ms)                                       // at most ten results per second
      .gather()                                                // back in this process, in order
      .sink([](const std::string& line) { std::cout << line << std::endl; });
  for (int limit : {3'000'000, 2'000'000, 1'000'000}) limits.emit(limit);
  limits.drain();                                              // waits for the last result
}
